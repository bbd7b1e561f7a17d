import type { SnapshotKind } from '../snapshots/snapshots.ts';
import type { TieTask } from './plan.ts';
import { type ComponentNotice, toNotices } from './plan-notices.ts';

// A tie belongs to a database itself, and not to its name, so a restored database lacks it. spec/rds-recovery.md has the sources.

/** The ties that only a list of the whole Region shows. */
type ListedKind = 'zero-etl' | 'blue-green' | 'proxy';

export type TieKind = ListedKind | 'global' | 'reader' | 'replica' | 'iam-login' | 'role' | 'password';

export interface Tie {
  readonly kind: TieKind;
  /** The identifier or ARN of what is tied. For IAM logins, the resource id that their policies name. */
  readonly name: string;
}

/** Names the tie of IAM logins if RDS does not give the id. */
export const OLD_RESOURCE_ID = 'the old resource id';

/** `rename` leaves out proxies and blue/green deployments, which forbid no rename. */
export type TieScope = 'all' | 'rename';

export interface DatabaseTies {
  /** True if the database has been deleted. */
  readonly isGone?: boolean;
  readonly ties: readonly Tie[];
  /** What RDS has not listed, as for a role without the permission. */
  readonly unchecked: readonly { readonly kind: ListedKind; readonly why: string }[];
}

const TIE_NAMES: Readonly<Record<TieKind, (name: string) => string>> = {
  global: (name) => `the global database ${name}`,
  'zero-etl': (name) => `the zero-ETL integration ${name}`,
  'blue-green': (name) => `the blue/green deployment ${name}`,
  reader: (name) => `the reader ${name}`,
  replica: (name) => `the replica ${name}`,
  proxy: (name) => `the RDS Proxy ${name}`,
  'iam-login': () => 'IAM logins',
  role: (name) => `the role ${name}`,
  password: () => 'a master password that RDS manages',
};

export const describeTie = ({ kind, name }: Tie): string => TIE_NAMES[kind](name);

const UNCHECKED_TIES: Readonly<Record<ListedKind, Record<'what' | 'advice', string>>> = {
  'zero-etl': { what: 'a zero-ETL integration', advice: 'RDS refuses its rename, so add --new-names' },
  'blue-green': { what: 'a blue/green deployment', advice: 'do not switch it over' },
  proxy: { what: 'an RDS Proxy', advice: 'move it before the node starts' },
};

export const describeUncheckedTie = (id: string, { kind, why }: DatabaseTies['unchecked'][number]): string =>
  `not checked: whether ${id} has ${UNCHECKED_TIES[kind].what} (${why})`;

/** Why RDS would refuse to rename a database with these ties. Undefined if no rule forbids it. */
export function explainFixedName(ties: readonly Tie[]): string | undefined {
  const global = ties.find(({ kind }) => kind === 'global');
  if (global !== undefined) return `it belongs to ${describeTie(global)}, and Aurora renames no member of one`;

  const integration = ties.find(({ kind }) => kind === 'zero-etl');
  return integration && `it is the source of ${describeTie(integration)}, and RDS renames no such database`;
}

/** The names of a restored database and of the one that it replaces, before and after the recovery. */
export interface Succession {
  readonly kind: SnapshotKind;
  readonly old: string;
  /** The final name of the restored database. */
  readonly restored: string;
  /** The final name of the old database, if the two swap their names. */
  readonly keptAs?: string | undefined;
}

const TASK_TIMES: Readonly<Record<TieTask['when'], string>> = {
  swap: 'before the swap of names,',
  start: 'before the start, give it',
  end: 'after the recovery,',
};

const describeTask = ({ when, text }: TieTask): string => `${TASK_TIMES[when]} ${text}`;

/** What a person must do about the old database's ties. */
export interface PlannedTies {
  readonly tasks: TieTask[];
  /** The tasks as sentences, and what could not be checked. */
  readonly notices: ComponentNotice[];
}

export function planTies({ ties, unchecked }: DatabaseTies, names: Succession): PlannedTies {
  const tasks = ties.flatMap((tie) => planTasks(tie, names)).map(([when, text]) => ({ when, text }));
  const doubts = unchecked.map((each) => {
    const { advice } = UNCHECKED_TIES[each.kind];
    return `${describeUncheckedTie(names.old, each)}. If it has one, ${advice}`;
  });

  return {
    tasks,
    notices: [...toNotices('TIE_TASK', tasks.map(describeTask)), ...toNotices('TIES_NOT_CHECKED', doubts)],
  };
}

type Task = readonly [TieTask['when'], string];

function planTasks(tie: Tie, names: Succession): Task[] {
  const { kind, old, restored, keptAs } = names;
  const isSwap = keptAs !== undefined;
  const what = describeTie(tie);
  const select = `--db-${kind}-identifier ${restored}`;

  switch (tie.kind) {
    case 'global': {
      const create = `\`aws rds create-global-cluster --global-cluster-identifier NEW-NAME --source-db-cluster-identifier ARN\``;
      const stays = `${what} stays with ${old}, so do not use its endpoint or fail over to it`;
      return [
        ['end', `make ${restored} global: run ${create} with its ARN, and add the other Regions. Note that ${stays}`],
      ];
    }
    case 'zero-etl': {
      const create = `give ${restored} its own integration with \`aws rds create-integration\``;
      return [['end', `${create}, and delete ${what}, which still copies ${old}`]];
    }
    case 'blue-green': {
      const command = `\`aws rds delete-blue-green-deployment --blue-green-deployment-identifier ${tie.name}\``;
      return [
        [
          isSwap ? 'swap' : 'end',
          `delete ${what}, which copies the old database, and do not switch it over: ${command}`,
        ],
      ];
    }
    case 'reader':
      return isSwap
        ? [['end', `check the custom endpoints, failover tier and auto scaling of ${what}, which is created anew`]]
        : [['end', `add a reader to ${restored} in place of ${what}`]];
    case 'replica':
      return [['start', `a replica in place of ${tie.name}`]];
    case 'proxy':
      return [['start', describeProxyMove(tie.name, names)]];
    case 'iam-login': {
      const field = kind === 'cluster' ? 'DBClusters[0].DbClusterResourceId' : 'DBInstances[0].DbiResourceId';
      const command = `\`aws rds describe-db-${kind}s ${select} --query '${field}'\``;
      return [
        ['start', `the IAM logins: policies that grant rds-db:connect on ${tie.name} need the id from ${command}`],
      ];
    }
    case 'role':
      return [['start', what]];
    case 'password': {
      const command = `\`aws rds modify-db-${kind} ${select} --manage-master-user-password --apply-immediately\``;
      // A new secret before the end would lock out the recovery's own checks.
      return [
        ['start', `the present password of ${tie.name}, if the node logs in with that secret`],
        [
          'end',
          `give ${restored} ${what}: run ${command}, and give the node and the backups the new secret. The old secret stays with the old database, and its next rotation will not reach this one`,
        ],
      ];
    }
  }
}

/** AWS does not document which database a proxy has after a swap of names. */
function describeProxyMove(proxy: string, { kind, old, restored, keptAs }: Succession): string {
  const toCommand = (verb: string, name: string) =>
    `\`aws rds ${verb}-db-proxy-targets --db-proxy-name ${proxy} --db-${kind}-identifiers ${name}\``;
  const condition = keptAs === undefined ? ', unless other applications use it for the old database' : '';
  const leave =
    keptAs === undefined
      ? toCommand('deregister', old)
      : `${toCommand('deregister', keptAs)} (or ${old}, if the proxy lists that name)`;

  return `the RDS Proxy ${proxy}${condition}: ${leave}, then ${toCommand('register', restored)}. \`grantRestore\` does not allow these two calls`;
}
