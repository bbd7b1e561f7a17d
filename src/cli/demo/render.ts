import { formatBytes } from '../../core/format-bytes.ts';
import { formatCount } from '../../core/format-count.ts';
import { formatMilliseconds, formatTable } from '../../features/shared/format.ts';
import { ANVIL_PACKAGE } from './network/anvil.ts';
import { CHAIN_NODE } from './network/config.ts';
import type { ChainResults, Damage, DemoResults, RestoreResults } from './results.ts';
import { listViolations } from './results.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup, getMemberVaultFolder } from './setup.ts';

export function formatDemoSetup({ network: { engine, who, oauth, endpoint }, chain }: DemoSetup): string[] {
  const databases =
    engine.kind === 'postgres'
      ? `its own PostgreSQL ${engine.server.version}, port ${engine.server.port}: two databases in use`
      : 'PGlite, in this process, with plain dumps, without the PostgreSQL of this machine';
  return [
    ...formatTable([
      ['  databases', databases],
      ['  participant', who.id],
      ['  validator', `${endpoint.url} (a mock of Splice’s API)`],
      ['  OAuth2', `${oauth.issuer} (a mock identity provider)`],
      ['  chain', chain === undefined ? NO_CHAIN : formatChainNodes(chain)],
    ]),
    '  The validator is a toy. Backup, verification and restore are the real ones.',
  ];
}

const NO_CHAIN = `left out: npm has not installed ${ANVIL_PACKAGE} on this machine`;

const formatChainNodes = ({ monitor, validators }: NonNullable<DemoSetup['chain']>): string => {
  const nodes = [monitor, ...validators].map(({ name, url }) => `${name} ${url}`).join(', ');
  return `${nodes} (real nodes, anvil; each makes the same blocks, without a consensus)`;
};

export const formatChainSkipped = (): string[] => [
  '',
  '— chain',
  `  ${NO_CHAIN}. It is a development package: run npm ci in a checkout of ledgerhold.`,
];

export const formatChainDrillSkipped = (): string[] => [
  '',
  '— drill of the chain',
  '  not shown: there is no geth 1.14 or later on PATH. Every block is verified, but not executed again. With geth:',
  `    npx ledgerhold drill --node ${CHAIN_NODE} --config ${DEMO_FILES.config} --binary GETH`,
];

export const formatRestoreSkipped = (): string[] => [
  '',
  '— restore over the damaged node',
  '  not shown: a restore needs PostgreSQL, and this demo uses PGlite. The drill above has restored the set. If you install',
  '  PostgreSQL, `npx ledgerhold demo` shows the restore too.',
];

export const formatDroppedTablesNotice = (queryErrorMessage: string): string[] => [
  '',
  '— damage: the node is stopped, and its participant’s tables are dropped',
  `  a query of the node now fails with: ${queryErrorMessage}`,
  '  The restore prints steps for a person and commands to paste. Here the demo runs them itself.',
];

export const formatOffsetsAfterRestart = ({ lost, restored, reached }: RestoreResults['offsets']): string[] => [
  '',
  '— the node is started again',
  `  it is at offset ${restored}, as in the set, and works again: it has reached ${reached}`,
  `  Updates after the set, up to offset ${lost}, are lost with the tables. A real node gets them from its synchronizer,`,
  '  if it still has them. This toy makes new updates.',
];

export const formatDamageAndViolations = ({ what, found }: Damage): string[] => [
  `${what}:`,
  ...listViolations(found).map((text) => `  found: ${text}`),
];

export function formatDemoSummary({
  backup,
  verify,
  flipped,
  reversed,
  drill,
  chain,
  restore,
  milliseconds,
}: DemoResults): string[] {
  const { set, bytes, verdict } = backup.data as { set: string; bytes: number; verdict: string };
  const { rtoMilliseconds } = drill.data as { rtoMilliseconds: number };
  return [
    '',
    `Done in ${formatMilliseconds(milliseconds)}. Nothing is left running.`,
    ...formatTable([
      ['  backup', `${set}, ${formatBytes(bytes)}, order ${verdict}`],
      ['  verify', verify.code],
      ['  one wrong bit', `found: ${formatViolationCount(listViolations(flipped.found))}`],
      ['  wrong order', `found: ${formatViolationCount(listViolations(reversed.found))}`],
      ['  drill', `restored and checked; recovery took ${formatMilliseconds(rtoMilliseconds)}`],
      ['  chain', chain === undefined ? NO_CHAIN : formatChainSummary(chain)],
      ...(chain === undefined ? [] : [['  members', formatMembersSummary(chain)]]),
      ...(restore === undefined ? [] : [['  restore', formatRestoreSummary(restore)]]),
    ]),
    '',
    `${DEMO_FOLDER} keeps the vault, the public key and the identity until the next demo. Look at them:`,
    `  npx ledgerhold sets --vault ${DEMO_FILES.vault}`,
    `  npx ledgerhold show latest --vault ${DEMO_FILES.vault}`,
    `  npx ledgerhold verify --all --vault ${DEMO_FILES.vault} --public-key ${DEMO_FILES.publicKey}`,
    ...(chain === undefined
      ? []
      : [
          `  npx ledgerhold verify --vault ${getMemberVaultFolder('bank-c')} --public-key ${DEMO_FILES.publicKey} --remember seen.json`,
        ]),
    'Then try it with your own node:',
    '  npx ledgerhold init      writes keys, and a ledgerhold.yaml to fill in',
    '  npx ledgerhold doctor    checks it without changing anything',
    '  npx ledgerhold backup    takes the first set',
  ];
}

function formatChainSummary({ second, stalled, verify, drill }: ChainResults): string {
  const { head, historyFiles } = second.data as { head: { number: number }; historyFiles: number };
  const restored =
    drill === undefined ? 'not restored, because there is no geth' : 'restored into geth: the same state';
  return `blocks 0 to ${head.number} in ${historyFiles} files, a stopped validator found (exit ${stalled.exit}), ${verify.code}, ${restored}`;
}

function formatMembersSummary({ members: { verified, away } }: ChainResults): string {
  const proven = Object.entries(verified).map(([member, { code }]) => `${member} ${code}`);
  return `one was unavailable (exit ${away.exit}) and caught up, one joined late; verified by each: ${proven.join(', ')}`;
}

const formatRestoreSummary = ({ offsets: { lost, restored, reached } }: RestoreResults): string =>
  `tables dropped at offset ${lost}; the node was restored to ${restored}, as in the set, and has reached ${reached}`;

const formatViolationCount = (violations: readonly string[]): string =>
  `${formatCount(violations.length, 'violation')}, exit 1`;
