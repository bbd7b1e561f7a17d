import { defineError } from '#core/errors.ts';
import type { Conflict } from '#core/restore/chain-plan.ts';
import type { Client } from '#protocols/ethereum/clients.ts';

/** The folder for a restored chain holds something that this restore cannot go on from. */
export const DatadirNotEmpty = defineError('DatadirNotEmpty', 'refused', (folder: string, why?: string) => [
  `${folder} ${why ?? 'is not empty'}; it was left as it is`,
  'Name a new folder with --to (`restore run`: --datadir), or stop its node and move it aside.',
]);

export const AncientFolderNotEmpty = defineError('AncientFolderNotEmpty', 'refused', (folder: string) => [
  `${folder}, the client’s folder for old blocks, is not empty; it was left as it is`,
  'Stop its node and move the contents of that folder aside, or name a new folder with --datadir.ancient in `restore.args`.',
]);

export const DatadirBusy = defineError('DatadirBusy', 'refused', (folder: string) => [
  `another restore is working in ${folder}`,
  'Wait until it has ended, or for 30 seconds if it was killed. Then run this again.',
]);

export const DatadirUnusable = defineError('DatadirUnusable', 'external', (folder: string, code: string) => [
  `the data directory ${folder} cannot be created: ${code === 'ENOENT' ? 'its parent folder does not exist' : code}`,
  'Check the path, and that its disk is mounted. Create the parent folder, writable for this user, and run this again.',
]);

export const NoRoomForChain = defineError('NoRoomForChain', 'external', (why: string) => [
  why,
  'Free space there, or name a folder on a larger disk. Then run this again.',
]);

export const TestUnfinished = defineError('TestUnfinished', 'unknown', (block: number, last: number) => [
  `the time for one run has ended at block ${block} of ${last}`,
  'The next restore test goes on from the stored state of that block.',
]);

/** The client's program or image is not installed. */
export const ClientMissing = defineError(
  'ClientMissing',
  { kind: 'usage', means: 'absent' },
  (program: string, remedy?: string) => [
    `there is no ${program} to import the chain with`,
    remedy ??
      'Install the client and name it with --binary or the config’s `restore.binary`, or name its image as `restore.container`.',
  ],
);

export const OwnerUnreachable = defineError('OwnerUnreachable', 'usage', (uid: number) => [
  `the node’s container runs as user ${uid}, and only root can give the restored files to that user`,
  'Run this with sudo, or as that user.',
]);

/** A recovery by this config would give the running node data that it cannot use. */
export const NodeUnsuited = defineError('NodeUnsuited', 'violation');

export const DatadirNotMounted = defineError('DatadirNotMounted', 'refused');

/** The client failed for a reason that says nothing about the chain. */
export const ClientFailed = defineError('ClientFailed', 'external', (what: string, output: string) => [
  `${what}${output === '' ? '' : `: ${output}`}`,
  'Read what the client says. Check its version, the genesis and the disk. Then run this again.',
]);

/** The client of a restore test has failed, and lacked options that a real restore gives it. */
export const OptionsLeftOut = defineError(
  'OptionsLeftOut',
  'unknown',
  (failure: string, options: readonly string[]) => [
    `${failure}. The cause may be an option that the test has left out: ${options.join(', ')}`,
    'If the chain needs such an option, test it with `ledgerhold restore apply` on a machine without a node. Otherwise remove the option, and test again.',
  ],
);

/** The client refuses the blocks. */
export const ImportRefused = defineError('ImportRefused', 'violation', (blocks: string, output: string) => [
  `the client does not import ${blocks}: ${output}`,
  'Use the genesis that the nodes run with now, with every transition and fork that the members have added, and a version of the client that knows them.',
]);

/** All blocks are imported, but the database cannot get the rules that the nodes run with. */
export const NetworkGenesisRefused = defineError('NetworkGenesisRefused', 'violation', (used: string, why: string) => [
  `the blocks were imported with ${used}, but ${why}`,
  'Do not start the node with this data directory. Agree with the members on a genesis that has each fork and transition at the block where it took effect, and name it with --genesis.',
]);

/** The import has worked, but shows nothing about the rules for the next block. */
export const GenesisUnconfirmed = defineError('GenesisUnconfirmed', 'unknown', (why: string) => [
  why,
  'If the nodes have just switched to it, send a transaction that depends on the change, take a backup, and test again. Otherwise set `restore.genesis` to the file that they run with.',
]);

/** The imported chain does not end with the last block of the history. */
export const RestoredChainDiffers = defineError('RestoredChainDiffers', 'violation', (why: string) => [
  `the restored chain differs from the backup: ${why}`,
  'Read what the client said during the import. Do not start the node with this data directory.',
]);

/** This version of geth no longer supports the chain. */
export const ClientTooNew = defineError('ClientTooNew', 'usage', (binary: string, version: string, last: string) => [
  `${binary} is geth ${version}, which supports only proof of stake: the genesis has no terminalTotalDifficulty`,
  `Use geth ${last} or older: name its program with --binary, or as \`restore.binary\` in the config.`,
]);

/** Another node or copy shows that this restore would lose blocks or split the network. */
export const RestoreConflict = defineError('RestoreConflict', 'refused', (conflicts: readonly Conflict[]) => {
  const joinDistinctValues = (field: keyof Conflict, separator: string) =>
    [...new Set(conflicts.map((each) => each[field]))].join(separator);
  return [
    `${joinDistinctValues('why', '; ')}; nothing was restored`,
    `${joinDistinctValues('remedy', ' ')} To restore anyway: --accept ${joinDistinctValues('hazard', ' ')}.`,
  ];
});

/** The restored node would be missing its private contracts for good. */
export const PrivateStateMissing = defineError('PrivateStateMissing', 'refused', (why: string, client: Client) => [
  `${why}: the node would have no private state, and cannot get it later; nothing was restored`,
  `Restore Tessera’s database and keys, start it, and ${client === 'besu' ? 'use a Besu before 25.6 with its privacy options in `restore.args`' : 'set PRIVATE_CONFIG to its socket'}. For a node that is party to no private transaction: --accept no-private-state.`,
]);
