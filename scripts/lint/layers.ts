import { isBuiltin } from 'node:module';
import { matchesGlob } from 'node:path';
import { checkProtocolImport } from './ledger-imports.ts';
import { checkOrder } from './orders.ts';

interface Layer {
  /** The files that the rule is for. The first layer that matches a file decides. */
  readonly files: string;
  /** The project's files that they may import. */
  readonly imports: readonly string[];
  /** The project's files from which they may import only types. */
  readonly types?: readonly string[];
  readonly allowsPackage: (name: string) => boolean;
}

const isSdk = (name: string): boolean => /^@(aws-sdk|smithy)\//.test(name);
const isCdk = (name: string): boolean => /^(aws-cdk-lib|constructs|cdk-nag)(\/|$)/.test(name);
const isPure = (name: string): boolean => ['zod', 'canonicalize', 'fastest-levenshtein', 'jsonc-parser'].includes(name);
const isOrdinary = (name: string): boolean => isBuiltin(name) || !(isSdk(name) || isCdk(name) || name === 'commander');
const isOrdinaryOrSdk = (name: string): boolean => isOrdinary(name) || isSdk(name);
const isOrdinaryOrCommander = (name: string): boolean => isOrdinary(name) || name === 'commander';

const selectFolders = (...names: readonly string[]): string[] => names.map((name) => `src/${name}/**`);

const CORE = selectFolders('core');
const IO = [...CORE, ...selectFolders('io')];
const VAULT = [...IO, ...selectFolders('protocols', 'vault')];
const BELOW_FEATURES = [...VAULT, ...selectFolders('config', 'aws', 'local', 'stores')];
const FEATURES = [...BELOW_FEATURES, ...selectFolders('features')];
/** The table of vault kinds, without the code that opens them. */
const KINDS = ['src/stores/{address,kind,kinds}.ts', 'src/stores/*/kind.ts'];

const LAYERS: readonly Layer[] = [
  { files: 'src/core/**', imports: CORE, allowsPackage: isPure },
  { files: 'src/io/**', imports: IO, allowsPackage: isOrdinary },
  { files: 'src/protocols/**', imports: [...IO, ...selectFolders('protocols')], allowsPackage: isOrdinary },
  { files: 'src/vault/**', imports: VAULT, allowsPackage: isOrdinary },
  {
    files: 'src/config/**',
    imports: [...selectFolders('core', 'protocols', 'config'), ...KINDS],
    allowsPackage: isOrdinary,
  },
  {
    files: `{${KINDS.join()}}`,
    imports: [...CORE, 'src/protocols/schema/values.ts', ...KINDS],
    allowsPackage: isOrdinary,
  },
  {
    files: 'src/stores/**',
    imports: [...VAULT, ...selectFolders('stores', 'aws', 'local')],
    allowsPackage: isOrdinary,
  },
  { files: 'src/aws/**', imports: [...IO, ...selectFolders('vault', 'aws')], allowsPackage: isOrdinaryOrSdk },
  { files: 'src/local/**', imports: [...VAULT, ...selectFolders('local')], allowsPackage: isOrdinary },
  // These two run the Lambdas' steps on one machine.
  {
    files: 'src/features/backup/runtime/{backup,chain}.ts',
    imports: [...FEATURES, 'lambdas/*/{contract,run}.ts'],
    allowsPackage: isOrdinary,
  },
  // The second account reads a restored database as the Lambdas do: without the node's login.
  {
    files: 'src/features/restore/kinds/rds/test.ts',
    imports: [...FEATURES, 'lambdas/drill-{check/evaluate,read/run}.ts'],
    allowsPackage: isOrdinary,
  },
  // The plugin runs next to lightningd on small machines, so it loads little.
  {
    files: 'src/ledgers/lightning/replication/{log,plugin,replica,restore,vault}/**',
    imports: [...IO, ...selectFolders('vault', 'ledgers/lightning/replication')],
    allowsPackage: isOrdinary,
  },
  { files: 'src/features/**', imports: FEATURES, allowsPackage: isOrdinary },
  { files: 'src/ledgers/**', imports: [...FEATURES, ...selectFolders('ledgers')], allowsPackage: isOrdinary },
  // The page runs in a browser, so it takes only types and pure rules from the rest.
  {
    files: 'src/web/page/**',
    imports: [...CORE, 'src/web/page/**'],
    types: ['src/**'],
    allowsPackage: (name) => /^@?preact(\/|$)/.test(name),
  },
  {
    files: 'src/web/**',
    imports: selectFolders('web', 'features', 'core', 'config'),
    types: ['src/**'],
    allowsPackage: isOrdinary,
  },
  { files: 'src/cli/demo/network/**', imports: [...IO, 'src/cli/demo/network/**'], allowsPackage: isOrdinary },
  {
    files: '{src/cli/demo/**,bin/{ledgerhold,cli,dump-task}.ts}',
    imports: ['src/**'],
    allowsPackage: isOrdinaryOrCommander,
  },
  {
    files: 'src/cli/**',
    imports: [
      ...selectFolders('cli', 'web', 'ledgers', 'features', 'core', 'config', 'protocols'),
      'src/io/system/{new-space,user}.ts',
      ...KINDS,
    ],
    types: ['src/**'],
    allowsPackage: isOrdinaryOrCommander,
  },
  // CDK loads contracts when it synthesizes. They select settings from the config, whose code no function loads.
  { files: 'lambdas/*/contract.ts', imports: CORE, types: ['src/config/**'], allowsPackage: isPure },
  { files: 'lambdas/*/run.ts', imports: [...VAULT, 'lambdas/**'], allowsPackage: isOrdinary },
  { files: 'lambdas/**', imports: [...VAULT, 'src/{aws,config}/**', 'lambdas/**'], allowsPackage: isOrdinaryOrSdk },
  {
    files: '{lib/**,bin/app.ts}',
    imports: [
      ...CORE,
      'src/config/**',
      'src/io/crypto/{age,digest}.ts',
      'src/vault/layout/lock-periods.ts',
      'lambdas/{*/contract,shared/deployed-chain}.ts',
      'lib/**',
    ],
    allowsPackage: (name) => isOrdinary(name) || isCdk(name),
  },
  // A new folder needs a layer of its own before it may import anything.
  { files: 'src/**', imports: [], allowsPackage: () => false },
];

export interface Import {
  /** The importing file, from the project's root. */
  readonly file: string;
  /** A package's name, or a file from the project's root. */
  readonly target: string;
  readonly isPackage: boolean;
  readonly isTypeOnly: boolean;
}

/** Explains why an import breaks the layers. Returns undefined if it is allowed. */
export function checkImport({ file, target, isPackage, isTypeOnly }: Import): string | undefined {
  const layer = LAYERS.find(({ files }) => matchesGlob(file, files));
  if (layer === undefined) return undefined;
  if (isPackage) return layer.allowsPackage(target) ? undefined : `${layer.files} may not import ${target}.`;

  const allowed = [...layer.imports, ...(isTypeOnly ? (layer.types ?? []) : [])];
  const isAllowed = allowed.some((pattern) => matchesGlob(target, pattern));
  if (!isAllowed) return `${layer.files} may not import ${target}, only ${layer.imports.join(', ')}.`;

  // A contract names what its implementations take and return, such as each kind's options and result.
  const isTypeOfContract =
    isTypeOnly && file.startsWith('src/features/restore/contracts/') && target.startsWith('src/features/restore/');
  return isTypeOfContract ? undefined : (checkOrder(file, target) ?? checkProtocolImport(file, target));
}
