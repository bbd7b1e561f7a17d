import * as z from 'zod';
import { tryRead } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatShortList } from '#core/text/format-list.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { ParticipantUnreadable } from '../../export/errors.ts';
import { type ExportSink, readParticipant } from '../../export/read-participant.ts';
import { getPartyHint } from '../../export/selection.ts';
import { parseImportRecord } from '../../import/records.ts';
import { isVettedBySplice } from '../own-dars.ts';
import type { SpliceNode } from '../schema.ts';

/** What the old participant has, and a recovery from its identities alone does not bring back. */
export const LeftBehind = z.object({
  /** `database`, or the id of a backup. */
  source: z.string(),
  contracts: z.array(z.object({ template: z.string(), count: z.number() })),
  externalParties: z.array(z.string()),
  /** Other participants host these too, so no export has them. */
  sharedParties: z.array(z.string()),
  /** The names of those that are not Splice's or Canton's own. */
  dars: z.array(z.string()),
  /** Ledger API users, including those of the wallet. */
  users: z.number(),
});
export type LeftBehind = z.infer<typeof LeftBehind>;

export const OWN_DATABASE = 'database';
const PARTICIPANT = 'participant';

/** A validator creates these contracts again. */
const RECREATED = /^splice-.*:(?:WalletAppInstall|ValidatorRight|ValidatorTopUpState)$/;
const CANTON_DAR = /^(?:canton-(?:builtin|api)-|AdminWorkflows)/;

type OpenSql = (tables: readonly string[]) => AsyncIterable<Uint8Array>;

/** Reads the participant's database, or else its dump in the backup. Resolves to the reason if it can read neither. */
export async function readLeftBehind(
  { components }: SpliceNode,
  id: string,
  ports: DumpCommandPorts,
): Promise<LeftBehind | string> {
  if (ports.options['skipSummary'] === true) return 'you gave --skip-summary';
  ports.note('reading what the recovery would leave behind; for a large participant, --skip-summary saves this time');

  const live = await tryRead(() =>
    summarize(OWN_DATABASE, id, (tables) => ports.streamDatabaseSql(PARTICIPANT, tables)),
  );
  if (live.failure === undefined) return live.value;

  const [component = PARTICIPANT] =
    Object.entries(components).find(([name, { role = name }]) => role === PARTICIPANT) ?? [];
  const dumped = await tryRead(async () => {
    const { set, bytes } = await ports.openComponent(component);
    return summarize(formatSetId(set.node, set.seq), id, (tables) => ports.streamDumpSql(bytes, tables));
  });
  if (dumped.failure === undefined) return dumped.value;
  return `the database: ${live.failure.message}; the backup: ${dumped.failure.message}`;
}

async function summarize(source: string, id: string, openSql: OpenSql): Promise<LeftBehind> {
  const counts = new Map<string, number>();
  const templates = new Map<string, string>();
  const sink: ExportSink = {
    addContract: (_, record) => {
      const { template } = parseImportRecord(record, templates).contract;
      if (!RECREATED.test(template)) counts.set(template, (counts.get(template) ?? 0) + 1);
    },
    addPossiblyOutdated: () => {},
    addDar: () => {},
  };
  const { participant, parties, dars, users, inconsistencies } = (await readParticipant(openSql, {}, sink)).contents;
  if (participant !== id) throw new ParticipantUnreadable(`it belongs to ${participant}`);
  if (inconsistencies.length > 0) throw new ParticipantUnreadable(inconsistencies.join('; '));

  return {
    source,
    contracts: [...counts].map(([template, count]) => ({ template, count })).toSorted((a, b) => b.count - a.count),
    externalParties: parties.flatMap(({ party, kind, leftOut }) => (kind === 'external' && !leftOut ? party : [])),
    sharedParties: parties.flatMap(({ party, otherHosts }) => (otherHosts.length > 0 ? party : [])),
    dars: [...new Set(dars.map(({ name }) => name))].filter(
      (name) => !CANTON_DAR.test(name) && !isVettedBySplice(name),
    ),
    users,
  };
}

/** Whether an export would bring back more than the identities do. */
export const isWorthExporting = ({ contracts, externalParties, dars }: LeftBehind): boolean =>
  contracts.length + externalParties.length + dars.length > 0;

const MAX_TEMPLATES = 20;

export function formatLeftBehind(left: LeftBehind | string): string[] {
  if (typeof left === 'string')
    return [
      'The identities bring back Canton Coin and names. They leave behind other tokens and contracts, DARs, Ledger API users,',
      `external parties, and parties that other participants host too. Which of these it has is not known (${left}).`,
    ];

  const { source, contracts, externalParties, sharedParties, dars, users } = left;
  const formatParties = (parties: readonly string[]) => formatShortList(parties.map(getPartyHint));
  const items: [count: number, text: string][] = [
    ...contracts
      .slice(0, MAX_TEMPLATES)
      .map(({ template, count }): [number, string] => [count, `${formatCount(count, 'contract')} of ${template}`]),
    [
      contracts.length - MAX_TEMPLATES,
      `contracts of ${contracts.length - MAX_TEMPLATES} more templates: --json has them`,
    ],
    [
      externalParties.length,
      `${formatCount(externalParties.length, 'external party', 'external parties')}: ${formatParties(externalParties)}`,
    ],
    [dars.length, `${formatCount(dars.length, 'DAR')}: ${formatShortList(dars)}`],
    [users, `${formatCount(users, 'Ledger API user')}, unless the validator app creates them again`],
    [
      sharedParties.length,
      `parties that you must replicate from the other participants that host them: ${formatParties(sharedParties)}`,
    ],
  ];

  const where = source === OWN_DATABASE ? 'the participant’s database' : `the backup ${source}`;
  return [
    `The identities bring back Canton Coin and names. According to ${where}, they leave behind:`,
    ...items.flatMap(([count, text]) => (count > 0 ? `  - ${text}` : [])),
    isWorthExporting(left)
      ? 'The steps below export and import these, except parties with other hosts.'
      : 'It has no other contract and no external party, so the steps need no export.',
  ];
}
