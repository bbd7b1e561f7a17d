import type { Instant } from '../../../core/names.ts';
import type { LedgerVerb, VerbOptions, VerbPorts } from '../../ledger-verb.ts';
import { ForeignParticipant } from '../identities-errors.ts';
import type { SpliceNode } from '../schema.ts';
import { apiOf } from './api.ts';
import type { DumpFacts } from './dump.ts';
import { NameRefused, TimeRefused } from './errors.ts';
import { fetchSnapshot } from './fetch-snapshot.ts';
import { newestEvent } from './positions.ts';
import { type Health, type KeptSnapshot, snapshotName, stateText } from './records.ts';

/** Up to Splice 0.6.1, a network that was lost goes on from a past time, and each validator brings its state of that time. */
export const dataSnapshot: LedgerVerb<SpliceNode> = {
  name: 'data-snapshot',
  summary: 'before Splice 0.6.2, if the network is lost: keep the validator’s state of the time at which it goes on',
  options: [
    { flags: '--at <time>', about: 'the time that the super validators have confirmed, in UTC', isRequired: true },
    { flags: '--force', about: 'also if the state of that time is not settled; as the super validators say' },
    { flags: '--migration-id <number>', about: 'of the network to come; default: one more than the validator’s' },
  ],
  run: async (node, ports) => {
    const { options, records, now, person } = ports;
    const confirmed = confirmedTime(String(options['at']), now());
    const migrationId = numberIn(options['migrationId']);
    const health = await healthAt(confirmed, ports);
    if (health.status === 'behind') ports.warn(health.seen);
    const takenAt = now().toISOString() as Instant;
    const name = snapshotName({ node: node.name, takenAt });
    const registered = node.participant ?? participantIn(await ports.newestSet());
    const api = apiOf(node, ports);
    // After the long wait, a missing key would lose the state or leave it without a record.
    await records.prepare();
    ports.note(`asking ${api.url} for its state of ${confirmed}; that can take many minutes`);
    const wanted = { at: confirmed, isForced: options['force'] === true, migrationId };
    const store = (dump: AsyncIterable<Uint8Array>) =>
      records.store(`${name}.dump`, counted(dump, ports), 'splice-migration-dump-json');
    const check = ({ participant }: DumpFacts) => {
      if (registered !== undefined && participant !== registered)
        throw new ForeignParticipant(api.url, participant, registered);
    };
    const { stored, facts } = await fetchSnapshot(api, wanted, { store, check }, ports);
    const { participant, stateOf, migrationId: next, synchronizer, version } = facts;
    const kept: KeptSnapshot = {
      ...{ format: 'ledgerhold/splice-data-snapshot/1', node: node.name, confirmed, isForced: wanted.isForced },
      ...{ takenAt, by: person, participant, stateOf, migrationId: next, synchronizer, ...(version && { version }) },
      ...{ health, dump: stored },
    };
    await records.putSigned(`${name}.json`, kept);
    const nouns = { ...kept, users: facts.users, packages: facts.packages };
    return { code: 'SNAPSHOT_KEPT', nouns, text: textOf(kept, facts, ports) };
  },
};

function textOf(kept: KeptSnapshot, { users, packages }: DumpFacts, { formatCommand }: VerbPorts): string[] {
  const { node, confirmed, migrationId, participant, health, dump } = kept;
  return [
    `The state of ${node} at ${confirmed} is in the vault, encrypted and signed.`,
    '',
    `  participant    ${participant}`,
    `  state of       ${stateText(kept)}`,
    `  holds          ${(dump.plain.size / 1e6).toFixed(1)} MB; users: ${users}, packages: ${packages}`,
    `  migration id   ${migrationId}, for the network to come`,
    `  health then    ${health.status}: ${health.seen}`,
    '',
    `Next: ${formatCommand(`splice place-snapshot --node ${node} --identity FILE`)}`,
  ];
}

/** Passed on as it was typed: the super validators’ own digits count, up to nanoseconds. */
const WRITTEN = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?Z$/;

function confirmedTime(text: string, now: Date): string {
  const time = WRITTEN.test(text) ? new Date(text.replace(/(\.\d{3})\d+/, '$1')) : undefined;
  if (time === undefined) throw new TimeRefused(text, 'it is not a time in UTC with seconds and Z');
  const isReal = !Number.isNaN(time.getTime()) && time.toISOString().startsWith(text.slice(0, 19));
  if (!isReal) throw new TimeRefused(text, 'there is no such time');
  if (time > now) throw new TimeRefused(text, 'it is in the future');
  return text;
}

function numberIn(given: VerbOptions[string]): string | undefined {
  if (given === undefined) return undefined;
  if (!/^\d{1,9}$/.test(String(given))) throw new NameRefused('--migration-id', String(given));
  return String(given);
}

/** A participant that had received later events had seen everything up to the confirmed time. */
async function healthAt(confirmed: string, ports: VerbPorts): Promise<Health> {
  const newest = await newestEvent(ports);
  if ('unknown' in newest) return { status: 'unknown', seen: newest.unknown };
  const until = newest.at.toISOString();
  return newest.at.getTime() >= Date.parse(confirmed)
    ? { status: 'caught-up', seen: `the participant has received events up to ${until}` }
    : { status: 'behind', seen: `the participant has received events only up to ${until}, before ${confirmed}` };
}

const participantIn = (set: Awaited<ReturnType<VerbPorts['newestSet']>>): string | undefined =>
  Object.entries(set?.facts ?? {}).find(
    ([name, value]) => name.endsWith('.identity') && value.startsWith('PAR::'),
  )?.[1];

const EACH = 50e6;

async function* counted(dump: AsyncIterable<Uint8Array>, { note }: VerbPorts): AsyncGenerator<Uint8Array, void> {
  let [bytes, told] = [0, 0];
  for await (const piece of dump) {
    bytes += piece.length;
    if (bytes - told >= EACH) {
      told = bytes;
      note(`${Math.round(bytes / 1e6)} MB received`);
    }
    yield piece;
  }
}
