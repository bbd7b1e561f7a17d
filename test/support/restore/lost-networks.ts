import type { Part, State } from '#core/restore/fit.ts';
import type { EarlierRestore } from '#core/restore/timeline.ts';
import type { Counter } from '#core/sets/positions.ts';
import { createSeededRandom, type SeededRandom } from '../seeded-random.ts';

/** What a component has done: the ids of all its events, by synchronizer. An app and a ledger use `ledger`. */
type Events = Readonly<Record<string, readonly number[]>>;

interface Member {
  readonly id: string;
  readonly node: string;
  readonly role: 'app' | 'participant' | 'sequencer';
  /** Ids of the sequencers, or of the participant. */
  readonly reads: readonly string[];
  events: Events;
  readonly sets: { readonly set: string; readonly at: number; readonly events: Events }[];
  readonly restored: (EarlierRestore & { undone?: number })[];
}

/** What a restore has replaced. */
type Replaced = readonly { readonly member: Member; readonly events: Events }[];

/** A network after a disaster, and the events in every state that its parts can have. */
export interface LostNetwork {
  readonly parts: readonly Part[];
  /** Whether two parts' states are consistent, judged by their real events and not by their positions. */
  agree(one: readonly [part: number, state: number], other: readonly [part: number, state: number]): boolean;
}

/** Simulates a network with backups and earlier restores, and then loses some of its components. */
export function generateLostNetwork(seed: number): LostNetwork {
  const random = createSeededRandom(seed);
  const model: Model = { random, members: generateMembers(random), clock: 1, replaced: [] };
  for (let step = 10 + random.below(40); step > 0; step -= 1) {
    const at = random.next();
    if (at < 0.7) advanceComponent(model);
    else if (at < 0.9) capture(model, random.one(model.members).node);
    else if (at < 0.95) restore(model, random.one(model.members));
    else if (at < 0.97) promoteStandby(model);
    else undo(model);
  }
  return buildLostNetwork(model);
}

interface Model {
  readonly random: SeededRandom;
  readonly members: readonly Member[];
  clock: number;
  /** What the newest restore has replaced. Empty if it cannot be undone. */
  replaced: Replaced;
}

function generateMembers(random: SeededRandom): Member[] {
  const sequencers = Array.from({ length: 1 + random.below(2) }, (_, n) => `sync-${n + 1}`);
  const nodes = Array.from({ length: 1 + random.below(2) }, (_, n) => `node-${n + 1}`);
  const member = (node: string, role: Member['role'], reads: readonly string[], scopes: readonly string[]): Member => ({
    id: `${node}/${role}`,
    node,
    role,
    reads,
    sets: [],
    restored: [],
    events: Object.fromEntries(scopes.map((scope) => [scope, [0]])),
  });
  return [
    ...sequencers.map((node) => member(node, 'sequencer', [], [node])),
    ...nodes.flatMap((node) => {
      const joined = sequencers.filter((_, n) => n === 0 || random.chance(0.5));
      const participant = member(
        node,
        'participant',
        joined.map((each) => `${each}/sequencer`),
        [...joined, 'ledger'],
      );
      const app = member(node, 'app', [participant.id], ['ledger']);
      return random.chance(0.7) ? [participant, app] : [participant];
    }),
  ];
}

const getMember = (model: Model, id: string): Member => {
  const found = model.members.find((each) => each.id === id);
  if (found === undefined) throw new Error(`no ${id}`);
  return found;
};

/** Advances one component: a sequencer gets a new event, or a reader catches up on some of its source's. */
function advanceComponent(model: Model): void {
  const { random } = model;
  const member = random.one(model.members);
  model.clock += 1;
  if (member.role === 'sequencer') {
    member.events = { [member.node]: [...(member.events[member.node] ?? []), model.clock] };
    return;
  }
  const source = getMember(model, random.one(member.reads));
  const scope = member.role === 'app' ? 'ledger' : source.node;
  const there = source.events[scope] ?? [];
  const here = member.events[scope] ?? [];
  const events = there.slice(0, here.length + random.below(there.length - here.length + 1));
  const ledger = member.events['ledger'] ?? [];
  const grown = member.role === 'app' ? {} : { ledger: [...ledger, ...events.slice(here.length).map(() => id(model))] };
  member.events = { ...member.events, [scope]: events, ...grown };
}

const id = (model: Model): number => {
  model.clock += 1;
  return model.clock;
};

/** Backs up a node, readers first, while the network keeps running. */
function capture(model: Model, node: string): void {
  const mine = model.members.filter((each) => each.node === node);
  const set = `${node}/${(mine[0]?.sets.length ?? 0) + 1}`;
  if ((mine[0]?.sets.length ?? 0) >= 3) return;
  for (const member of mine.toReversed()) {
    member.sets.push({ set, at: id(model), events: member.events });
    if (model.random.chance(0.5)) advanceComponent(model);
  }
}

/** A standby takes over from a sequencer, and lacks its last events. */
function promoteStandby(model: Model): void {
  const { random, members } = model;
  const sequencer = random.one(members.filter(({ role }) => role === 'sequencer'));
  const { node, restored, events } = sequencer;
  const since = Math.max(0, ...restored.map(({ at, undone = at }) => undone));
  const all = events[node] ?? [];
  const old = all.filter((each) => each <= since);
  const kept = [...old, ...all.slice(old.length, old.length + random.below(all.length - old.length + 1))];
  sequencer.events = { [node]: kept };
  const position = computeCounters('sequencer', sequencer.events);
  restored.push({ at: id(model), set: '', to: Math.max(since, kept.at(-1) ?? 0), position });
  restore(model);
}

/** Restores `first`, if given, and every reader that then has events that its source lacks. */
function restore(model: Model, first?: Member): void {
  const replaced: Replaced[number][] = [];
  let isWhole = true;
  for (const member of model.members) {
    const isWrong = !member.reads.every((source) => isPrefix(member, member.events, getMember(model, source).events));
    if (member !== first && !isWrong) continue;
    const fitting = member.sets.filter(({ events }) =>
      member.reads.every((source) => isPrefix(member, events, getMember(model, source).events)),
    );
    const state = fitting.at(-1);
    if (state === undefined && !isWrong) continue;
    replaced.push({ member, events: member.events });
    if (state === undefined) isWhole = false;
    // Without a usable backup it starts again from the first event.
    member.events = state?.events ?? Object.fromEntries(Object.keys(member.events).map((scope) => [scope, [0]]));
    if (state === undefined) {
      member.restored.length = 0;
      // Its own backups and those of its readers do not fit the new component.
      for (const each of model.members) if (each === member || each.reads.includes(member.id)) each.sets.length = 0;
    }
    if (state !== undefined) member.restored.push({ at: id(model), set: state.set });
  }
  model.replaced = isWhole ? replaced : [];
}

/** Undoes the newest restore, if the network is still consistent afterwards. */
function undo(model: Model): void {
  const now = new Map(model.members.map((member) => [member, member.events]));
  for (const { member, events } of model.replaced) member.events = events;
  const isWhole = model.members.every((member) =>
    member.reads.every((source) => isPrefix(member, member.events, getMember(model, source).events)),
  );
  for (const { member } of model.replaced) {
    const newest = member.restored.at(-1);
    if (isWhole && newest !== undefined) newest.undone = id(model);
    else member.events = now.get(member) ?? {};
  }
  if (isWhole) model.replaced = [];
}

function isPrefix(reader: Pick<Member, 'role'>, events: Events, source: Events): boolean {
  const scopes = reader.role === 'app' ? ['ledger'] : Object.keys(events).filter((scope) => scope !== 'ledger');
  return scopes.every((scope) => {
    const mine = events[scope] ?? [];
    const theirs = source[scope];
    return theirs === undefined || theirs[mine.length - 1] === mine.at(-1);
  });
}

function buildLostNetwork({ random, members, clock }: Model): LostNetwork {
  const known = members.map((member) => {
    const stays = random.chance(0.5)
      ? []
      : [{ events: member.events, at: clock + 1, choice: { kind: 'stay' as const } }];
    const sets = member.sets.map(({ set, ...state }) => ({ ...state, choice: { kind: 'set' as const, set } }));
    return { member, states: [...stays, ...sets.toReversed()] };
  });
  const parts = known.map(({ member, states }): Part => {
    const { id: name, node, role, restored } = member;
    const read = states.map(({ events, at, choice }): State => {
      const reading = { status: 'known' as const, role, identity: null, counters: computeCounters(role, events) };
      const unusable = choice.kind === 'set' && random.chance(0.1);
      return { choice, at, reading, ...(unusable && { against: 'it is damaged' }) };
    });
    return { id: name, node, role, states: read, restored };
  });
  return {
    parts,
    agree: ([one, state], [other, otherState]) => {
      const a = known[one];
      const b = known[other];
      const mine = a?.states[state]?.events ?? {};
      const theirs = b?.states[otherState]?.events ?? {};
      if (a?.member.reads.includes(b?.member.id ?? '') === true) return isPrefix(a.member, mine, theirs);
      if (b?.member.reads.includes(a?.member.id ?? '') === true) return isPrefix(b.member, theirs, mine);
      return true;
    },
  };
}

/** A sequencer's position is the time of its newest event. A ledger counts its events. */
function computeCounters(role: Member['role'], events: Events): Counter[] {
  return Object.entries(events).map(([scope, all]): Counter => {
    if (scope === 'ledger') {
      const name = role === 'app' ? 'ingested-offset' : 'ledger-end';
      return { name, value: String(all.length), unit: 'offset', source: 'model' };
    }
    const name = role === 'sequencer' ? 'position' : 'sequenced-ts';
    return { name, scope, value: String((all.at(-1) ?? 0) * 1000), unit: 'microseconds', source: 'model' };
  });
}
