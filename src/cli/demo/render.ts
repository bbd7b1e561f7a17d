import { formatTable } from '#features/shared/format.ts';
import { ANVIL_PACKAGE } from './network/anvil.ts';
import { CHAIN_NODE } from './network/config.ts';
import { type DemoDamage, listViolations } from './results.ts';
import { DEMO_FILES, type DemoSetup } from './setup.ts';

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
  '— restore test of the chain',
  '  not shown: there is no geth 1.14 or later on PATH. Every block is verified, but not executed again. With geth:',
  `    npx ledgerhold restore test --node ${CHAIN_NODE} --config ${DEMO_FILES.config} --binary GETH`,
];

export const formatRestoreSkipped = (): string[] => [
  '',
  '— restore over the damaged node',
  '  not shown: a restore needs PostgreSQL, and this demo uses PGlite. The restore test above has restored the backup. If you install',
  '  PostgreSQL, `npx ledgerhold demo` shows the restore too.',
];

export const formatDroppedTablesNotice = (queryErrorMessage: string): string[] => [
  '',
  '— damage: the node is stopped, and its participant’s tables are dropped',
  `  a query of the node now fails with: ${queryErrorMessage}`,
];

/** The participant's ledger end: before the damage, after the restore, and after more work. */
export const formatOffsetsAfterRestart = ({
  lost,
  restored,
  reached,
}: Record<'lost' | 'restored' | 'reached', string>): string[] => [
  '',
  '— the node is started again',
  `  it is at offset ${restored}, as in the backup, and works again: it has reached ${reached}`,
  `  Updates after the backup, up to offset ${lost}, are lost with the tables. A real node gets them from its synchronizer,`,
  '  if it still has them. This toy makes new updates.',
];

export const formatDemoDamage = ({ what, found, repair }: DemoDamage): string[] => [
  `${what}:`,
  ...listViolations(found).map((text) => `  found: ${text}`),
  `  repaired with ${repair}; verify passes`,
];
