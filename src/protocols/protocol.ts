import type { DeploymentSteps } from '../core/restore/plan.ts';
import type { FactQuery, Facts } from '../core/sets/facts.ts';
import type { Invariant, Reading } from '../core/sets/positions.ts';

/** Describes the components of a role. */
export interface Role {
  /**
   * `database`: PostgreSQL, captured as a dump or snapshot. `fetched`: captured from the node by the ledger's own code.
   * `identities`: the same, but a set may lack them.
   */
  readonly kind: 'database' | 'fetched' | 'identities';
  /** One line for `plan` and the docs. */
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
  /** What may be done only afterwards, and after what, in one sentence. */
  readonly text: string;
  /** The target time, in seconds after the old component was stopped. */
  readonly seconds: number;
  readonly queries: readonly FactQuery[];
  /** How far the component has got for each of its sources, in microseconds since 1970. Throws `PositionUnclear`. */
  readProgress(facts: Facts): readonly { readonly source: string; readonly value: string }[];
}

/** A ledger, mostly as data. `order` and `laws` use roles. A component's name is its role, unless it has a `role`. */
export interface Protocol extends ProtocolOrdering {
  readonly laws: readonly Invariant[];
  /** Queries for a database, and how to read the answers for a role. In doubt, the reading is `unknown`. */
  readonly positions: {
    readonly queries: readonly FactQuery[];
    /** `refused`: this is certainly the wrong database (empty, or of another role), so the run fails. */
    read(role: string, facts: Facts): Reading | { readonly status: 'refused'; readonly reason: string };
  };
  /** Readers for artifacts that are not dumps, by `Artifact.content`. */
  readonly contents?: Readonly<Record<string, ContentReader>>;
  /** Pairs of roles that must have the same identity. */
  readonly sameIdentity: readonly (readonly [string, string])[];
  /** For each numeric fact: whether the change from `before` to `now` means that data needed for a restore was lost. */
  readonly losses?: Readonly<Record<string, (now: number, before: number) => boolean>>;
  readonly restore: {
    /** A node restored from an older set cannot join the network again. No API gives the limit. */
    readonly maxAgeDays: number;
    readonly maxAgeReason: string;
    /** What a restore cannot bring back. */
    readonly loses: readonly string[];
    /** What the node recovers from the network automatically after a restore. */
    readonly returns?: readonly string[];
    /** Describes what a new node can do with the captured node's identity, in one sentence for the plan. */
    readonly identityNote?: (identity: string) => string;
    /** Manual steps for the operator after a restore. */
    readonly after: readonly string[];
    /** Conditions that a restored component must meet before it is fully operational. */
    readonly waits?: readonly Wait[];
    /** By role: ways to recover a component that no set can restore, cheapest first. One sentence each. */
    readonly repairs?: Readonly<Record<string, string>>;
    /** A consumer of the restored component that is often not in the config, and the counter that it follows. */
    readonly outsideReader?: { readonly role: string; readonly counter: string; readonly text: string };
    /**
     * Describes a network upgrade since a component had the scopes `then`. `now` lists all known scopes. Returns
     * undefined if there was no upgrade.
     */
    readonly upgraded?: (then: readonly string[], now: readonly string[]) => string | undefined;
    /** How to stop a node before and start it after, if the config has no `deployment`. */
    readonly steps?: Omit<DeploymentSteps, 'kind'>;
    /** Environment variables that `docker compose` needs to start only PostgreSQL. */
    readonly composeEnvironment?: (deployed: ComposeDeployment) => Readonly<Record<string, string>>;
  };
  /** Default for `every`, in hours. */
  readonly everyHours: number;
}
