import type { GenesisVerdict } from '#core/chain/genesis-check.ts';
import type { RuleChange } from '#core/chain/rule-change.ts';
import type { Setting } from '#core/checks/remedy.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import type { Fault } from '#core/restore/faults.ts';
import type { ChooseSetOptions } from '#core/restore/objections.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { RestoreNeeds } from '#core/restore/rds-groups.ts';
import type { Commitments } from '#core/sets/commitments.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { Heartbeat } from '#core/time/heartbeat.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import type { Protocol } from '#protocols/protocol.ts';
import type { Standstill } from '../chain/standstill.ts';
import type { ListedChainState } from '../chain/state.ts';
import type { Trust } from '../logs/trust.ts';
import type { StoredEvidence } from '../records/evidence.ts';
import type { StoredDrill } from '../sets/drills.ts';
import type { SetStatus } from '../sets/status.ts';

/** What the caller knows about a node. Without a config it knows only the name and the kind. */
export interface CheckedNode {
  readonly name: string;
  readonly kind: 'sets' | 'chain';
  readonly schedule?: ConfiguredSchedule;
  /** Reads the addresses that the config names now, by component. */
  readonly readSources?: () => Promise<ReadonlyMap<string, string>>;
  /** The databases that the config names now. A backup without one of them does not restore the node. */
  readonly databases?: readonly string[];
  /** The roles of those databases. */
  readonly roles?: readonly string[];
  /** For the parts of the node that no backup holds. `readCopies` leaves out what the node does not say now. */
  readonly outside?: {
    readonly protocol: string;
    readonly acceptLoss: readonly string[];
    readCopies(): Promise<readonly LedgerCopy[]>;
  };
  /** The ACS commitments of the node's participants that answer now, by component. */
  readonly readCommitments?: () => Promise<ReadonlyMap<string, Commitments> | undefined>;
  /** What a backup would note now about the Canton databases that answer, by component. */
  readonly readNotes?: () => Promise<ReadonlyMap<string, ComponentNotes>>;
  /** The findings about the reads of commitments, notes or copies that have failed. */
  readonly listUnread?: (fact: LiveFact) => Promise<readonly CheckFinding[]>;
  readonly mutedCounterparties?: readonly string[] | undefined;
  /** Set if only the node's dumps see the other databases on its servers: those that need no backup. */
  readonly ignoredDatabases?: readonly string[] | undefined;
  /** If false, what was found in an earlier second vault does not count. */
  readonly hasSecondVault?: boolean;
  readonly isReadBackOff?: boolean;
  /** A chain whose config names secrets with validators' keys. */
  readonly hasKeySecrets?: boolean | undefined;
  /** No remedy may ask for a new backup. */
  readonly isRetired?: boolean;
  /** The interval of the restore tests that `serve` runs. */
  readonly testEverySeconds?: number | undefined;
  /** The config's line that turns them on, if they are off but could run. */
  readonly testsSetting?: Setting | undefined;
  /** Default: the ledger's limit. */
  readonly ageLimit?: ChooseSetOptions['policy'];
  /** The secrets in Secrets Manager with the captures' logins, and with the node's identities. */
  readonly secrets?: { readonly credentials: readonly string[]; readonly identities?: string | undefined };
}

export type LiveFact = 'commitments' | 'notes' | 'copies';

export interface ComponentNotes {
  readonly role: string;
  readonly notes: Readonly<Record<string, string | undefined>>;
}

export interface ConfiguredSchedule {
  readonly enabled: boolean;
  readonly everySeconds: number;
  readonly timeZone: string;
  readonly at?: string | undefined;
  /** Whether EventBridge starts the runs, unless `hasMachine`. */
  readonly isOnAws: boolean;
  /** The node's machine starts the runs, and another alarm reports if that is down. */
  readonly hasMachine?: boolean | undefined;
  /** The chain whose settings in the vault override `enabled` and `everySeconds`. */
  readonly chain?: string | undefined;
  readonly heartbeat?: Heartbeat | undefined;
  /** Why the heartbeat could not be read. */
  readonly unreadHeartbeat?: string | undefined;
  /** When the config was last changed, or read by a running `serve`. */
  readonly since?: Date;
  /** When this machine's `serve` first saw the node enabled. */
  readonly addedAt?: Date | undefined;
  /** When the calling `serve` started, until it has made its first attempt for the node. */
  readonly queuedAt?: Date | undefined;
}

/** The schedule in force. */
export interface NodeSchedule extends ConfiguredSchedule {
  /** When a chain's settings were last changed in the vault. */
  readonly changedAt?: Date;
}

/** A running database's position, and when it was read. */
export interface LivePosition {
  readonly reading: Reading;
  readonly at: Date;
}

export interface VaultCheckPorts {
  readonly vault: Vault;
  readonly network: string;
  readonly now: Date;
  /** Where the config has made its second vault the only one. That account's tests count, and only its snapshots. */
  readonly movedTo?: RdsLocation | undefined;
  /** Empty if the caller has no public key. */
  readonly readTrust: () => Promise<Trust>;
  readonly lookupProtocol: (name: string) => Protocol;
  /** Checks that a set's RDS and volume snapshots exist. A snapshot that cannot be looked up is `unknown`. */
  readonly verifySnapshots: (manifest: Manifest) => Promise<readonly Finding[]>;
  /** The positions of the running databases that answer, by `<node>/<component>`. */
  readonly readLivePositions?: () => Promise<ReadonlyMap<string, LivePosition>>;
  /** For a caller that needs a chain's state too, and reads it only once. */
  readonly readChainState?: (node: string) => Promise<ListedChainState>;
  /** Looks at a database in RDS and its groups. Undefined for a Region that the network has left. */
  readonly openRestoreNeeds?: (region: string, kind: SnapshotKind, id: string) => Promise<RestoreNeeds | undefined>;
  /** The newest test of a member, who records it outside its copy. */
  readonly readOwnDrill?: (node: string) => Promise<StoredDrill | undefined>;
  /** When the stack was first deployed. Asked only for a node that no run has begun to back up. */
  readonly readDeploymentTime?: () => Promise<Date>;
  readonly inspectSecret: (id: string) => Promise<{ readonly fault?: string; readonly current?: string }>;
}

export interface InspectorPorts extends VaultCheckPorts {
  readonly readEvidence: (node: Pick<CheckedNode, 'name'>) => Promise<StoredEvidence>;
}

/** What the vault holds for a node. The checks and the answer of `status` are derived from it. */
export interface NodeBackups {
  /** The newest backup, whatever its state. */
  readonly newest?: {
    readonly id: string;
    readonly sealedAt: Date | undefined;
    readonly findings: readonly Finding[];
    /** Absent for a chain. */
    readonly set?: SetStatus;
  };
  /** The newest backup that a restore can use. */
  readonly usable?: UsableBackup;
  /** An older backup that must be used instead if a source of the node is lost too. */
  readonly fitting?: UsableBackup & { readonly sourceNodes: readonly string[] };
  /** Why newer backups than those are not used, newest first. */
  readonly rejections: readonly Rejection[];
  /** Why it is not certain that the usable backup can be restored. */
  readonly doubt?: string;
  /** Another machine settles that doubt, so it raises no alarm. */
  readonly isCheckedElsewhere?: boolean;
  /** The newest run of a chain found no new block, although it should have. */
  readonly standstill?: Standstill | undefined;
  /** How a chain's genesis fits its headers, if a backup has compared them. */
  readonly genesis?: GenesisVerdict | undefined;
  /** A change of a chain's rules after which no test from block 0 has passed. */
  readonly ruleChange?: RuleChange | undefined;
  /** The newest run of a chain reached its limit of files, and the next one continues at once. */
  readonly isCatchingUp?: boolean;
}

export interface UsableBackup {
  readonly id: string;
  /** By component: the time from which on changes may be missing. Empty if all dates are in the future. */
  readonly capturedAt: ReadonlyMap<string, Date>;
  /** A chain's last block. */
  readonly head?: number;
  /** Absent for a chain. */
  readonly set?: SetStatus;
  /** How long its captures took together, or a chain's export. */
  readonly runSeconds?: number;
  /** Why only a restore test can show that it restores. */
  readonly needsTest?: string;
}

export interface Rejection {
  readonly cause: Fault['cause'] | 'conflict' | 'not-fitting' | 'genesis';
  readonly text: string;
  /** The time of the backup's state, if its documents can be read. */
  readonly takenAt?: Date | undefined;
  /** For a conflict: the source has pruned what the backup needs to catch up. */
  readonly isPruned?: boolean;
  /** For a conflict that the ledger has found. */
  readonly remedy?: string;
}
