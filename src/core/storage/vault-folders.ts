/**
 * The one list of a vault's top folders. Copying, verifying, catching up, Object Lock and the steps' permissions follow
 * from it. `spec/formats/vault-v1.md` describes the contents.
 */

export interface VaultFolder {
  /**
   * How it reaches a second vault, and comes back from one:
   * - `node log`, `member log`: numbered records of each node or member, entry by entry
   * - `files`: whatever the other side lacks
   * - `special`: at its own point of a copy; `catch-up` treats it like `files`
   * - `backups`: by their manifests
   * - `cache`: to a second vault after the backups, and never back, because it can be built again from them
   * - `local`: never, because it is about the vault that holds it
   */
  readonly kind: 'node log' | 'member log' | 'files' | 'special' | 'backups' | 'cache' | 'local';
  /** A regular expression for the start of the keys below it. Default: numbered records in a folder for each name. */
  readonly keys?: string;
  /** Its records may cite a manifest by digest, and then give way with it. */
  readonly citesManifests?: true;
  /** Its records decide what later backups and restores do, so `catch-up` appends those that it has set aside. */
  readonly isCarriedOver?: true;
  /** Verification needs it, so Object Lock protects it. */
  readonly isLocked?: true;
  /** The steps of a backup on AWS that may read it. */
  readonly readBy?: readonly ('capture' | 'seal')[];
}

const SUFFIX = String.raw`(\.json|-[0-9a-f]{64}\.sig)$`;
const NUMBERED = String.raw`\d{8}${SUFFIX}`;

/** A folder comes after those that it depends on. */
const FOLDERS = {
  keys: { kind: 'files', keys: String.raw`[0-9a-f]{64}\.`, isLocked: true },
  sets: {
    kind: 'backups',
    keys: String.raw`[^/]+/((runs|pieces)/[^/]+/\d+/|(manifests|tombstones)/${NUMBERED}|tombstones/(summaries/|gap-)[^/]+$)`,
    isLocked: true,
  },
  // `isChainKey` knows its keys.
  chain: { kind: 'backups', keys: '', isLocked: true },
  states: { kind: 'cache', keys: String.raw`[^/]+/\d{12}_[0-9a-f]{16}[^/]+$` },
  leases: { kind: 'special', keys: `[^/]+/[^/]+/(${NUMBERED}|summary-[^/]+$)` },
  // A restore forbids backups of what it has replaced, and explains a position that has fallen.
  restores: {
    kind: 'node log',
    citesManifests: true,
    isCarriedOver: true,
    isLocked: true,
    readBy: ['capture', 'seal'],
  },
  // A takeover explains a new identity.
  takeovers: { kind: 'node log', isCarriedOver: true, readBy: ['seal'] },
  rollbacks: { kind: 'node log', citesManifests: true, isCarriedOver: true, readBy: ['seal'] },
  settings: { kind: 'node log', isCarriedOver: true },
  schedules: { kind: 'node log', isCarriedOver: true },
  drills: { kind: 'node log', citesManifests: true, isLocked: true },
  holds: { kind: 'node log' },
  members: { kind: 'member log' },
  deliveries: { kind: 'member log', citesManifests: true },
  proofs: { kind: 'member log' },
  begun: { kind: 'special', keys: String.raw`[^/]+\.json$` },
  ledgers: { kind: 'files', keys: '[^/]+/[^/]+/' },
  lightning: { kind: 'special', keys: String.raw`[^/]+/\d{8}\.entry$` },
  reports: { kind: 'files', keys: String.raw`[^/]+\.(html|json|sig)$`, isLocked: true },
  configs: { kind: 'files', keys: String.raw`\d{8}_[^/]+\.(json|sig)$` },
  forks: { kind: 'special', keys: '' },
  evidence: { kind: 'local', keys: String.raw`[^/]+/\d{5}/\d{3}${SUFFIX}` },
  maintenance: { kind: 'local', keys: NUMBERED },
  plans: { kind: 'local', keys: String.raw`[0-9a-f]{64}\.json$` },
  'copy-drills': { kind: 'local' },
  adoptions: { kind: 'local', keys: String.raw`[^/]+/\d{8}\.` },
  losses: { kind: 'local', keys: String.raw`(\d{8}|audits/[a-z]+/\d{8}\.audit)${SUFFIX}` },
  renewals: { kind: 'local', keys: String.raw`\d{13}\.` },
  canary: { kind: 'local', keys: '' },
} as const satisfies Record<string, VaultFolder>;

type Name = keyof typeof FOLDERS;
export type FolderOfKind<K> = { [N in Name]: (typeof FOLDERS)[N]['kind'] extends K ? N : never }[Name];

const BY_NAME: ReadonlyMap<string, VaultFolder> = new Map(Object.entries(FOLDERS));

/** The top folder of a key or prefix. Undefined if a vault has no such folder. */
export const findFolder = (key: string): VaultFolder | undefined => BY_NAME.get(key.split('/', 1).join());

export const listFolders = <K extends VaultFolder['kind']>(...kinds: K[]): FolderOfKind<K>[] =>
  [...BY_NAME].flatMap(([name, { kind }]) => (kinds.includes(kind as K) ? [name as FolderOfKind<K>] : []));

export const FOLDER_KEY_PATTERN = new RegExp(
  [...BY_NAME].map(([name, { keys = `[^/]+/${NUMBERED}` }]) => `^${name}/${keys}`).join('|'),
);

/** The IAM patterns of the records that a step reads, of one node or of all. */
export const listRecordPatterns = (step: 'capture' | 'seal', node?: string): string[] =>
  [...BY_NAME].flatMap(([name, { readBy }]) =>
    readBy?.includes(step) === true ? `${name}/${node === undefined ? '' : `${node}/`}*.json` : [],
  );

export const MEMBER_LOG_PATTERNS: readonly string[] = listFolders('member log').map((name) => `${name}/*`);
