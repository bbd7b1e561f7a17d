import { computePublicKeyPin } from '#ledgers/lightning/replication/identity.ts';
import { type ReplicaServer, serveReplica } from '#ledgers/lightning/replication/replica/server.ts';

export interface SingleNodeReplicaOptions {
  readonly folder: string;
  readonly key: string;
  /** Default: `alice`. */
  readonly node?: string;
  /** The node's private key. */
  readonly nodeKey: string;
  /** Bytes of writes after which a snapshot replaces them. */
  readonly compactAt?: number;
  readonly journalSize?: number;
  /** Default: any free one. */
  readonly port?: number;
}

/** A replica for one node, on loopback. */
export const startReplica = ({
  node = 'alice',
  nodeKey,
  compactAt = 2 ** 30,
  ...options
}: SingleNodeReplicaOptions): Promise<ReplicaServer> =>
  serveReplica({
    port: 0,
    ...options,
    nodes: new Map([[node, [computePublicKeyPin(nodeKey)]]]),
    host: '127.0.0.1',
    compactAt,
    verifyEvery: 86_400_000,
    warn: () => {},
  });
