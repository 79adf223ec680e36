/** Tests the allocation of ports for clusters that run concurrently. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PortBlocks } from '../../src/programs/common/free-port.ts';

test('PortBlocks never hands out a port twice, even before it is bound', async () => {
  const programs = Array.from({ length: 20 }, () => new PortBlocks());
  const all = programs.flatMap((ports) => Array.from({ length: 60 }, () => ports.freePort()));
  const ports = await Promise.all(all);
  assert.equal(new Set(ports).size, ports.length);
});
