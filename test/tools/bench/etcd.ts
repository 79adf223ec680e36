/**
 * A local three-member etcd cluster with the default settings, for comparison. It is as durable as
 * the stores, since it also fsyncs its log before it replies.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { freePorts, LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { GrpcClient } from './grpc.ts';
import { encodeMessage, readField } from './protobuf.ts';

const MEMBER_NAMES = ['A', 'B', 'C'] as const;
/** Field numbers of `StatusResponse` and of its `ResponseHeader`, from etcd's `rpc.proto`. */
const STATUS_FIELDS = { header: 1, leader: 4 };
const HEADER_FIELDS = { memberId: 2 };

/** Returns the first line of `program --version`, or null if that command fails. */
export function etcdVersion(program: string): string | null {
  const { status, stdout } = spawnSync(program, ['--version']);
  return status === 0 ? (stdout.toString().split('\n')[0] ?? '') : null;
}

/** Picks free ports, and returns the arguments and a client for each member of a new cluster. */
export async function planEtcdCluster(
  directory: string,
  peerHost: string = LOOPBACK,
): Promise<{ args: string[]; client: EtcdClient }[]> {
  const ports = await freePorts(2 * MEMBER_NAMES.length);
  const urlAt = (index: number) =>
    `http://${index < MEMBER_NAMES.length ? LOOPBACK : peerHost}:${ports[index]}`;
  const members = MEMBER_NAMES.map(
    (name, index) => `${name}=${urlAt(MEMBER_NAMES.length + index)}`,
  ).join(',');
  return MEMBER_NAMES.map((name, index) => {
    const client = urlAt(index);
    const peer = urlAt(MEMBER_NAMES.length + index);
    const flags = ['--name', name, '--data-dir', join(directory, name), '--log-level', 'error'];
    const clientFlags = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const peerFlags = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    const cluster = ['--initial-cluster', members, '--initial-cluster-state', 'new'];
    const args = [...flags, ...clientFlags, ...peerFlags, ...cluster];
    return { args, client: new EtcdClient(ports[index] ?? 0) };
  });
}

/** A client of one member, over gRPC. */
export class EtcdClient extends GrpcClient {
  put(key: string, value: string): Promise<Buffer> {
    return this.call('/etcdserverpb.KV/Put', encodeMessage(key, value));
  }

  /** Makes a linearizable read, for which the leader confirms that it is still the leader. */
  get(key: string): Promise<Buffer> {
    return this.call('/etcdserverpb.KV/Range', encodeMessage(key));
  }

  async isLeader(): Promise<boolean> {
    const status = await this.call('/etcdserverpb.Maintenance/Status', encodeMessage());
    const memberId = readField(readField(status, STATUS_FIELDS.header), HEADER_FIELDS.memberId);
    return memberId.equals(readField(status, STATUS_FIELDS.leader));
  }
}
