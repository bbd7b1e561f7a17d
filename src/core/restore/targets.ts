import type { RestorePlan, Target } from './plan.ts';

/** The names that a restore would use now. `keptAs` is null if there is no old database. */
export interface CurrentNames {
  readonly beside: string;
  readonly keptAs: string | null;
}

/** What one form of a plan's target means to whoever reads the plan. */
interface TargetForm<T extends Target> {
  /** What the restore changes. `databases` are replaced while the node is stopped, and the old ones are kept. */
  readonly changes: 'databases' | 'running-node' | 'nothing';
  /** The restore decrypts the artifact. */
  readonly needsKey?: true;
  /** `restore apply --undo` takes it back. */
  readonly isUndoable?: true;
  /** What a person does to take it back. */
  readonly wayBack?: string;
  describe(target: T, names?: CurrentNames): string;
  /** For the person who approves the plan. */
  describeChange?(target: T): string;
}

const FORMS: { readonly [Kind in Target['kind']]: TargetForm<Extract<Target, { kind: Kind }>> } = {
  database: {
    changes: 'databases',
    needsKey: true,
    isUndoable: true,
    describe: (target, { beside, keptAs } = target) => {
      const old = keptAs === null ? 'there is no old one' : `the old one is kept as ${keptAs}`;
      return `database ${target.database} on ${target.server}; it is loaded as ${beside}, then renamed to ${target.database}; ${old}`;
    },
    describeChange: ({ database, server }) => `replaces database ${database} on ${server}`,
  },
  rds: {
    changes: 'databases',
    isUndoable: true,
    wayBack: 'Stop the node again, and switch it back to the old endpoints.',
    describe: ({ log, snapshot, beside, replaces }) => {
      const origin = log === undefined ? `snapshot ${snapshot.id}` : `as it was at ${log.to},`;
      if (replaces === undefined) return `${origin} as ${beside}; ${(log ?? snapshot).source} does not change`;
      const old = replaces.resourceId === undefined ? '' : `; the old one is kept as ${replaces.keptAs}`;
      return `${origin} becomes ${replaces.id}, with all databases in it${old}`;
    },
    describeChange: ({ snapshot, beside, replaces }) =>
      `creates ${beside} ${replaces ? `in place of ${replaces.id}, with every database on it` : `beside ${snapshot.source}`}`,
  },
  volume: {
    changes: 'databases',
    wayBack: 'Stop the node again, and give its server the old volume or data folder. The steps above have kept it.',
    describe: ({ database, server, snapshot }) =>
      `database ${database} on ${server}, with all its files from ${snapshot}`,
    describeChange: ({ database, server, snapshot }) =>
      `takes database ${database} on ${server} with all its files from ${snapshot}`,
  },
  node: {
    changes: 'running-node',
    needsKey: true,
    describe: ({ at }) => `into the node that runs at ${at}; what it has already stays`,
    describeChange: ({ at }) => `goes into the node at ${at}`,
  },
  file: { changes: 'nothing', describe: ({ how }) => `as a file, by \`${how}\`` },
};

export const getTargetForm = ({ kind }: Target): TargetForm<Target> => FORMS[kind];

export const describeTarget = (target: Target, names?: CurrentNames): string =>
  getTargetForm(target).describe(target, names);

/** The components that the restore puts back. A person fetches the others. */
export const listPlacedComponents = ({ components }: RestorePlan): RestorePlan['components'] =>
  components.filter(({ target }) => getTargetForm(target).changes !== 'nothing');

export const goesIntoRunningNode = ({ components }: RestorePlan): boolean =>
  components.some(({ target }) => getTargetForm(target).changes === 'running-node');

/** The databases that come back with their whole self-hosted server, each as `node/component`. */
export const listWholeServerParts = ({ node, components }: RestorePlan): string[] =>
  components.flatMap(({ component, target }) => (target.kind === 'volume' ? `${node}/${component}` : []));
