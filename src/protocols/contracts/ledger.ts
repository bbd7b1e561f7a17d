import type * as z from 'zod';
import type { FetchedSource } from '#core/aws/capture-sources.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import { type LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Protocol } from '../protocol.ts';
import type { EthereumNode } from '../schema/chain-node.ts';
import type { SetNode } from '../schema/node-schema.ts';
import { type Secret } from '../schema/values.ts';
import type { NodeFence } from './fence.ts';
import type { Calls, Fetched, FetchPorts, NodePorts, StoppableService } from './fetched.ts';
import type { DumpCommandPorts, LedgerCommand } from './ledger-command.ts';

/** What the config and the command line need of a ledger. The steps of a backup use its `Protocol`. */
export type Ledger = SetLedger | ChainLedger;

interface LedgerBase {
  /** The value of `protocol` in the config, and the name of the ledger's folder. */
  readonly name: string;
  /** Schema for an entry of `nodes`. Undefined if this ledger's nodes are derived from another ledger's nodes. */
  readonly node?: z.ZodObject;
  /** The folder in `examples` with the config for `init`. */
  readonly example?: string;
}

/** A ledger that is backed up as a chain: files of blocks. */
export interface ChainLedger extends LedgerBase {
  readonly keeps: 'chain';
  /** Components that are captured after each run of the chain, as a separate node. */
  getCompanionNode(node: EthereumNode): SetNode | undefined;
}

/** A ledger that is backed up as sets of ordered components. `Node` is the type of the ledger's node config. */
export interface SetLedger<Node extends SetNode = SetNode> extends LedgerBase {
  readonly keeps: 'sets';
  readonly protocol: Protocol;
  /** The node's identity from the config, to refuse another node's database. Undefined if not configured. */
  getIdentity?(node: Node): string | undefined;
  /** Components that are not databases. */
  fetched?(node: Node): readonly Fetched[];
  /** The node without the download of its identities, which are kept at `place`. */
  omitIdentities?(node: Node, place: string): Node;
  /** The service that writes to the node's databases. If given, a run stops it until each database has a snapshot. */
  writers?(node: Node): StoppableService | undefined;
  /** The service through which users reach the node. If given, a restore into the running node stops it. */
  gate?(node: Node): StoppableService | undefined;
  /** Warnings about the config, one sentence each. */
  warnings?(node: Node): readonly string[];
  /** The folder with the settings of `ledgerhold lightning`, if that replicates the node. `serve` checks its replicas. */
  getReplicationFolder?(node: Node): string;
  /** Asks the running node where its protocol's `outside` parts are. Quick. `others`: the config's nodes of this ledger. */
  readCopies?(node: Node, ports: NodePorts, others: readonly Node[]): Promise<readonly LedgerCopy[]>;
  /** The errors by which the ledger's own client says that a node does not answer. `isNodeAbsent` knows those of HTTP. */
  readonly silenceErrors?: readonly (abstract new (
    ...args: never[]
  ) => Error)[];
  /** What the running node has gained that a set lacks, or undefined. Quick. `serve` then takes an extra backup. */
  describeAdditions?(node: Node, set: Pick<Manifest, 'facts'>, ports: NodePorts): Promise<string | undefined>;
  /** Those parts whose loss the config accepts. */
  listAcceptedLosses?(node: Node): readonly string[] | undefined;
  /** The databases on the node's servers that need no backup. */
  listIgnoredDatabases?(node: Node): readonly string[] | undefined;
  /** The counterparties whose differing commitments raise no alarm. */
  listMutedCounterparties?(node: Node): string[];
  /** What a restore needs, and no backup has. The recovery page names it, one line each. */
  listKept?(node: Node, isEncrypted: boolean): readonly string[];
  /** A secret of the config that a restore brings back, so that a new machine need not have it. */
  getRestoredSecret?(node: Node): Secret | undefined;
  /** Ledger-specific `doctor` checks, which run in addition to the database checks. */
  readonly checks?: readonly NodeCheck<Node>[];
  /** Ledger-specific CLI commands: `ledgerhold <ledger name> <command>`. */
  readonly commands?: readonly LedgerCommand<Node, DumpCommandPorts>[];
  /**
   * Checks that the old node is stopped before a restore. Default: the restore relies on the operator's confirmation.
   */
  readonly fence?: NodeFence<Node>;
  /** The node without the optional components that cannot be captured now. `backup` then stores the others. */
  omitUncapturable?(node: Node, ports: NodePorts): Promise<Reduced<Node>>;
  /** Risks that the captures of a set have noted, one line each. `backup` warns of them. */
  listSetRisks?(node: Node, facts: Manifest['facts']): readonly string[];
  /** By component: brings a small file up to date before `restore --only` writes it. `backups`: its own, and the newest. */
  readonly fileCorrections?: Readonly<
    Record<string, (bytes: Uint8Array, backups: readonly Manifest[]) => CorrectedFile>
  >;
  /** What to do with a component that `restore --only` has written, one line each. Default: a general warning. */
  listFileSteps?(component: string, facts: Manifest['facts']): readonly string[] | undefined;
  /** Describes the facts that a set should have recorded from the network but is missing. One line each. */
  listMissingFacts?(facts: Manifest['facts']): readonly string[];
  /** How the network has changed since a set. Undefined if it has not, or this is unknown. */
  describeNetworkUpgrade?(node: Node, set: Pick<Manifest, 'facts'>, ports: Calls): Promise<string | undefined>;
  /** Number of Secrets Manager secrets that a node needs on AWS, each of which is billed. */
  readonly secretsOnAws?: number;
  /** The ledger's own captures for Lambda. Default: none, so they run only where `backup` or `serve` runs. */
  readonly onAws?: LedgerOnAws;
  /** Why a node cannot be backed up on AWS, or undefined if it can. A config with `aws` then fails validation. */
  explainWhyUnsupportedOnAws?(node: Node): string | undefined;
}

export interface Reduced<Node> {
  readonly node: Node;
  /** What is left out, why, and the remedy. One line each. */
  readonly omitted: readonly string[];
}

/**
 * What a Lambda needs of a ledger to capture components that are not databases. It is in the ledger's `on-aws.ts`,
 * which imports nothing that only the config or the command line needs.
 */
export interface LedgerOnAws {
  readonly name: string;
  /** Capture functions, keyed by component name. `node` is the node's name. */
  readonly captures: Readonly<
    Record<string, (node: string, source: FetchedSource, ports: FetchPorts) => Promise<Captured>>
  >;
}

/** A check of each running node. A thrown `LedgerholdError` becomes a finding. */
export interface NodeCheck<Node extends SetNode = SetNode> {
  readonly id: string;
  readonly title: string;
  /** It writes, or exports keys, so only `doctor` runs it. */
  readonly isProbe?: boolean;
  run(node: Node, ports: NodePorts & { newestSet(): Promise<Manifest | undefined> }): Promise<readonly CheckFinding[]>;
}

export interface CorrectedFile {
  readonly bytes: Uint8Array;
  /** What was changed, or why the file may be outdated. */
  readonly warning?: string;
}
