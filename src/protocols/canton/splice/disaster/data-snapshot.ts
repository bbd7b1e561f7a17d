import { toInstant } from '#core/names.ts';
import { findParticipantId } from '#core/sets/absent-identities.ts';
import { parseExactTime } from '#core/time/parse-time.ts';
import type { LedgerCommand, LedgerCommandOptions, LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { ForeignParticipant } from '../identities-errors.ts';
import type { SpliceNode } from '../schema.ts';
import { requireValidatorApiConfig } from './api.ts';
import type { DumpFacts } from './dump.ts';
import { NameRefused, TimeRefused } from './errors.ts';
import { saveDataSnapshot } from './fetch-snapshot.ts';
import { DataSnapshotJson } from './json.ts';
import { queryNewestEventTime } from './positions.ts';
import { formatStateTimeWithMismatchWarning, getSnapshotName, type Health, type SnapshotRecord } from './records.ts';

/**
 * Up to Splice 0.6.1, a lost network restarts from a past time, and each validator supplies its state as of that time.
 */
export const dataSnapshot: LedgerCommand<SpliceNode> = {
  name: 'data-snapshot',
  schema: DataSnapshotJson,
  summary:
    'before Splice 0.6.2, if the network is lost: store the validator’s state as of the time the network restarts from',
  options: [
    {
      flags: '--at <time>',
      about: 'the time that the super validators have confirmed, with its zone',
      isRequired: true,
    },
    {
      flags: '--force',
      about: 'take the state even if it is not final at that time; use it if the super validators say so',
    },
    {
      flags: '--migration-id <number>',
      about: 'migration id of the new network; default: one more than the validator’s',
    },
  ],
  run: async (node, ports) => {
    const { options, records, now, person } = ports;
    const confirmed = parseConfirmedTime(String(options['at']), now());
    const migrationId = parseMigrationId(options['migrationId']);
    const health = await checkParticipantReachedConfirmedTime(confirmed, ports);
    if (health.status === 'behind') ports.warn(health.seen);
    const takenAt = toInstant(now());
    const name = getSnapshotName({ node: node.name, takenAt });
    const registered = node.participant ?? findParticipantId((await ports.findNewestSet())?.facts);
    const api = requireValidatorApiConfig(node, ports);
    // Check the keys before the long download, because a missing key would lose the state or leave it without a record.
    await records.prepare();
    ports.note(`asking ${api.url} for its state at ${confirmed}; that can take many minutes`);
    const request = { at: confirmed, isForced: options['force'] === true, migrationId };
    const storeMigrationDump = (dump: AsyncIterable<Uint8Array>) =>
      records.store(`${name}.dump`, withProgressNotes(dump, ports), 'splice-migration-dump-json');
    const assertExpectedParticipant = ({ participant }: DumpFacts) => {
      if (registered !== undefined && participant !== registered)
        throw new ForeignParticipant(api.url, participant, registered);
    };
    const { stored, facts } = await saveDataSnapshot(
      api,
      request,
      { store: storeMigrationDump, check: assertExpectedParticipant },
      ports,
    );
    const { participant, stateOf, migrationId: next, synchronizer, version } = facts;
    const record: SnapshotRecord = {
      format: 'ledgerhold/splice-data-snapshot/1',
      node: node.name,
      confirmed,
      isForced: request.isForced,
      takenAt,
      by: person,
      participant,
      stateOf,
      migrationId: next,
      synchronizer,
      ...(version && { version }),
      health,
      dump: stored,
    };
    await records.putSigned(`${name}.json`, record);
    const data = { ...record, users: facts.users, packages: facts.packages };
    return { code: 'SNAPSHOT_KEPT', data, text: formatSnapshotSummary(record, ports) };
  },
};

function formatSnapshotSummary(record: SnapshotRecord, { formatCommand }: LedgerCommandPorts): string[] {
  const { node, confirmed, migrationId, health, dump } = record;
  return [
    `The state of ${node} at ${confirmed} is in the vault, encrypted and signed: ${(dump.plain.size / 1e6).toFixed(1)} MB, for migration id ${migrationId}.`,
    `  state as of    ${formatStateTimeWithMismatchWarning(record)}`,
    `  when taken     ${health.status}: ${health.seen}`,
    `Next: ${formatCommand(`splice place-snapshot --node ${node} --identity FILE`)}`,
  ];
}

/** Keeps the decimals, because the super validators specify the time down to nanoseconds. */
function parseConfirmedTime(text: string, now: Date): string {
  const time = parseExactTime(text);
  if ('wrong' in time) throw new TimeRefused(text, time.wrong);
  if (/\.\d{10}/.test(time.utc)) throw new TimeRefused(text, 'it has more than nine decimals');
  if (new Date(time.utc) > now) throw new TimeRefused(text, 'it is in the future');
  return time.utc;
}

function parseMigrationId(optionValue: LedgerCommandOptions[string]): string | undefined {
  if (optionValue === undefined) return undefined;
  if (!/^\d{1,9}$/.test(String(optionValue))) throw new NameRefused('--migration-id', String(optionValue));
  return String(optionValue);
}

/** A participant that has received later events has also seen everything up to the confirmed time. */
async function checkParticipantReachedConfirmedTime(confirmedTime: string, ports: LedgerCommandPorts): Promise<Health> {
  const newest = await queryNewestEventTime(ports);
  if ('unknown' in newest) return { status: 'unknown', seen: newest.unknown };
  const until = newest.at.toISOString();
  return newest.at.getTime() >= Date.parse(confirmedTime)
    ? { status: 'caught-up', seen: `the participant has received events up to ${until}` }
    : { status: 'behind', seen: `the participant has received events only up to ${until}, before ${confirmedTime}` };
}

const PROGRESS_INTERVAL_BYTES = 50e6;

async function* withProgressNotes(
  dump: AsyncIterable<Uint8Array>,
  { note }: LedgerCommandPorts,
): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  let reportedBytes = 0;
  for await (const chunk of dump) {
    bytes += chunk.length;
    if (bytes - reportedBytes >= PROGRESS_INTERVAL_BYTES) {
      reportedBytes = bytes;
      note(`${Math.round(bytes / 1e6)} MB received`);
    }
    yield chunk;
  }
}
