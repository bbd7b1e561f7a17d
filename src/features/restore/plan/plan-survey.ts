import { type ComponentName } from '#core/names.ts';
import { type Verdict } from '#core/restore/objections.ts';
import { type PeerHelp } from '#core/restore/peer-help.ts';
import { type Point } from '#core/restore/points.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import type { Context } from '../../shared/context.ts';
import type { Points } from '../kinds/points.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import type { RecoverySurvey } from '../survey/stored-sets.ts';

/** What was chosen for one node. */
export interface ChosenSet extends Pick<Verdict<Backup>, 'backup' | 'accepted'> {
  /** The newer backups, newest first. */
  readonly passedOver: readonly Verdict<Backup>[];
  /** The backup gives only the settings of a restore by transaction logs. */
  readonly byLog: boolean;
  /** The components to restore, which fit with all other databases. Absent if the node goes back as a whole. */
  readonly fitting?: readonly ComponentName[] | undefined;
  /** By the id of each database that catches up from its peers. */
  readonly peerHelp?: ReadonlyMap<string, PeerHelp>;
}

/** What a survey has if its parts are the databases of the config, and not one whole node. */
export interface SurveyedDatabases {
  /** In the order of `parts`. */
  readonly databases: readonly ConfiguredPart[];
  /** The ids of the parts that the user has named as lost. */
  readonly named: ReadonlySet<string>;
  /** The ids of the parts that may go back, in the order in which their servers are restored. */
  readonly sourcesFirst: readonly string[];
  /** The points in time of a restore by transaction logs. */
  readonly logs: Points | undefined;
}

/** What a plan is made from. */
export interface PlanSurvey extends RecoverySurvey, Partial<SurveyedDatabases> {
  /** No backup was verified, so the rules for groups have nothing to choose from. */
  readonly isOfLogsOnly?: boolean;
  /** Undefined if the node is planned without a config. */
  readonly configured: Context | undefined;
  /** The points in time of a restore by transaction logs, by component. */
  getPoints(chosen: ChosenSet): ReadonlyMap<string, Point> | undefined;
}
