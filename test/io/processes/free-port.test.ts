/** Tests the allocation of ports for clusters that run concurrently. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PortBlocks } from '../../../src/io/processes/free-port.ts';

test('PortBlocks never hands out a port twice, even before it is bound', async () => {
  const allocators = Array.from({ length: 20 }, () => new PortBlocks());
  const allocations = allocators.flatMap((allocator) =>
    Array.from({ length: 60 }, () => allocator.freePort()),
  );
  const ports = await Promise.all(allocations);
  assert.equal(new Set(ports).size, ports.length);
});
