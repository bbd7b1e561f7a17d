import { type ReplicaServerOptions, serveReplica } from '#ledgers/lightning/replication/replica/server.ts';

/** A replica in a process of its own, which a test can kill. It is sent its options, and sends back its port. */
export type ChildOptions = Pick<ReplicaServerOptions, 'folder' | 'key'> & { readonly pin: string };

process.on('message', ({ folder, key, pin }: ChildOptions) => {
  const nodes = new Map([['alice', [pin]]]);
  const upkeep = { compactAt: 1e9, verifyEvery: 1e13, warn: console.error, journalSize: 64 * 1024 };
  void serveReplica({ folder, key, nodes, host: '127.0.0.1', port: 0, ...upkeep }).then(({ port }) =>
    process.send?.(port),
  );
});
