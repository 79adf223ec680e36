/** Whichever layer handles a message, its sender counts as heard. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPeerMessage } from '../../../src/datagrams.ts';
import { ThriftyReplica } from '../../../src/epaxos/replicas.ts';
import { HeartbeatReplica, MasterReplica } from '../../../src/simulator/world/replicas.ts';
import {
  MasterStoreReplica,
  MembersHeartbeatStoreReplica,
  MembersMasterReplica,
  MembersStoreReplica,
  StoreReplica,
} from '../../../src/store/replicas.ts';
import { EVERY_SAMPLE, requestId, UIDS } from '../../support/message-samples.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

for (const Replica of [
  MasterReplica,
  HeartbeatReplica,
  StoreReplica,
  MasterStoreReplica,
  MembersMasterReplica,
  MembersStoreReplica,
  MembersHeartbeatStoreReplica,
  ThriftyReplica,
]) {
  test(`${Replica.name} reports a peer as heard after a message of any type`, () => {
    for (const sample of EVERY_SAMPLE.filter(isPeerMessage)) {
      // A store stops at a chosen value that is no command.
      const message = JSON.parse(JSON.stringify(sample).replaceAll('"hello"', '"set a 1"'));
      const { replica, replies } = new ReplicaHarness(Replica, UIDS);
      replica.start();
      replica.receive('B', message);
      replica.receiveFromClient('client', { type: 'status', requestId });
      const report = replies.find((reply) => reply.type === 'status_report');
      assert.deepEqual(report?.heardMs, { B: 0, C: null }, message.type);
    }
  });
}
