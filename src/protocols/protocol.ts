import type { DeploymentSteps } from '#core/restore/plan.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import type { OutsidePart } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Invariant, Reading } from '#core/sets/positions.ts';

/** One kind of component that a ledger's nodes have, such as a participant's database, and how it is captured. */
export interface Role {
  /**
   * `database`: PostgreSQL, captured as a dump or snapshot. `fetched`: captured from the node by the ledger's own code.
   * `identities`: the same, but a set may lack them.
   */
  readonly kind: 'database' | 'fetched' | 'identities';
  /** What data a component of this role contains, in one line for the `plan` command and the docs. */
  readonly holds: string;
  /** Whether every node must have a component with this role. */
  readonly required: boolean;
  /** Components of this role are redundant replicas, so two must not share an RDS instance. */
  readonly ownInstance?: true;
}

/** What is captured and in which order: the part of a protocol that needs no database. */
export interface ProtocolOrdering {
  readonly name: string;
  readonly title: string;
  readonly roles: Readonly<Record<string, Role>>;
  /** Pairs [before, after]: all captures of the first role end before any of the second starts. */
  readonly order: readonly (readonly [before: string, after: string])[];
  /** The reason for the order, in one line for `plan`. */
  readonly orderReason: string;
}

/** Facts about a deployment with `docker compose`. */
export interface ComposeDeployment {
  /** The databases that the node uses, by role. */
  readonly databases: ReadonlyMap<string, string>;
  /** The variables in the deployment's `.env` file. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Version of the node's images, if known. */
  readonly imageTag?: string;
}

/** Extracts a node's identity and positions from an artifact. Returns an `unknown` reading if they are unclear. */
export interface ContentReader {
  (bytes: Uint8Array): Reading;
  /** For artifacts that may be larger than memory. Reads them to their end. */
  stream?(bytes: AsyncIterable<Uint8Array>): Promise<Reading>;
}

/** A point in time that a restored component must catch up to before certain actions are safe. */
export interface Wait {
  readonly id: string;
  readonly role: string;
  /** One sentence for the operator: which action is unsafe until the component has caught up, and up to when. */
  readonly text: string;
  /** The target time, in seconds after the old component was stopped. */
  readonly seconds: number;
  readonly queries: readonly FactQuery[];
  /** How far the component has got for each of its sources, in microseconds since 1970. Throws `PositionUnclear`. */
  readProgress(facts: Facts): readonly { readonly source: string; readonly value: string }[];
}

export interface Problem {
  readonly text: string;
  readonly remedy: string;
}

/**
 * How a ledger is captured, verified and restored. `order` and the invariants in `laws` refer to components by role.
 * A component's role is its name, unless the config gives it a `role`.
 */
export interface Protocol extends ProtocolOrdering {
  readonly laws: readonly Invariant[];
  /** SQL queries for a database's identity and ledger positions, and their parser. Unclear results give `unknown`. */
  readonly positions: {
    readonly queries: readonly FactQuery[];
    /** `refused`: this is certainly the wrong database (empty, or of another role), so the run fails. */
    read(role: string, facts: Facts): Reading | { readonly status: 'refused'; readonly reason: string };
    /** The identity alone, which a new node has before its first position. */
    identify?(role: string, facts: Facts): string | undefined;
    /**
     * For a role whose counters show only what it has received: the time up to which it has processed that. Not part
     * of `read`, because an `eventTime` in a backup's reading shortens the time for which its node may be idle.
     */
    readonly processed?: { readonly role: string; readonly query: FactQuery; read(facts: Facts): string | undefined };
  };
  /** Readers for artifacts that are not dumps, by `Artifact.content`. */
  readonly contents?: Readonly<Record<string, ContentReader>>;
  /** Pairs of roles that must have the same identity. */
  readonly sameIdentity: readonly (readonly [string, string])[];
  /** Why the identities in `exporting` would not bring back the keys that the node had at its `newest` backup. */
  readonly findOutdatedIdentities?: (newest: Manifest, exporting: Manifest) => Problem | undefined;
  /** Why the network would refuse a node that is restored from `backup`, as the newest backups with that role show. */
  readonly refusals?: {
    readonly role: string;
    find(backup: Manifest, sources: readonly Manifest[]): Problem | undefined;
  };
  /** By name of a numeric fact, such as a key count: whether its change since the last set means that data was lost. */
  readonly losses?: Readonly<Record<string, (now: number, before: number) => boolean>>;
  /** The parts of a node that no backup holds, by their names in the config's `acceptLoss`. */
  readonly outside?: Readonly<Record<string, OutsidePart>>;
  readonly restore: {
    /** Maximum age of a restorable set: with an older one, the node cannot rejoin the network. No API reports it. */
    readonly maxAgeDays: number;
    readonly maxAgeReason: string;
    /** What a restore cannot bring back. */
    readonly loses: readonly string[];
    /** What the node recovers from the network automatically after a restore. */
    readonly returns?: readonly string[];
    /** Describes what a new node can do with the captured node's identity, in one sentence for the plan. */
    readonly identityNote?: (identity: string) => string;
    /** Why a node does not work although its health check has answered with 2xx and this body. */
    readonly findHealthProblem?: (body: string, request: HealthRequest) => string | undefined;
    /** Manual steps for the operator after a restore, in order, by their codes. Stored plans have the codes. */
    readonly after: Readonly<Record<string, string>>;
    /** By code of `after`: the role that it concerns, and the step that makes it needless in a run. */
    readonly scopes?: Readonly<
      Record<string, { readonly role?: string; readonly settledBy?: 'catch-up' | 'moving' | 'reads' }>
    >;
    /** Conditions that a restored component must meet before it is fully operational. */
    readonly waits?: readonly Wait[];
    /** By role: one sentence on how to recover such a component if no set can restore it. Cheapest repair first. */
    readonly repairs?: Readonly<Record<string, string>>;
    /** A consumer of the restored component that is often not in the config, and the counter that it follows. */
    readonly outsideReader?: { readonly role: string; readonly counter: string; readonly text: string };
    /**
     * Describes a network upgrade since the capture, or returns undefined if there was none. A scope is what a position
     * refers to, such as a synchronizer id: `then` lists the component's scopes at the capture, `now` all known ones.
     */
    readonly upgraded?: (then: readonly string[], now: readonly string[]) => string | undefined;
    /** Generic instructions to stop the node before a restore and start it after, if the config has no `deployment`. */
    readonly steps?: Omit<DeploymentSteps, 'kind'>;
    /** Environment variables that `docker compose` needs to start only PostgreSQL. */
    readonly composeEnvironment?: (deployed: ComposeDeployment) => Readonly<Record<string, string>>;
  };
  /** Default interval between backups, in hours, if the node's config has no `every`. */
  readonly everyHours: number;
}

/** The health check of a restore test: its URL, and the backup that the node was started from. */
export interface HealthRequest {
  readonly url: string;
  readonly backup: {
    readonly components: readonly { readonly component: string; readonly role: string }[];
    readonly facts: Readonly<Record<string, string>>;
  };
}
