import * as z from 'zod';
import { parseGeneration } from '#core/sets/generations.ts';
import { ParticipantUnreadable } from './errors.ts';
import type { LedgerState } from './ledger-state.ts';
import { Message } from './message.ts';
import type { Row, TableReaders } from './table-scan.ts';

const PERMISSIONS = ['unknown', 'submission', 'confirmation', 'observation'] as const;

/** An external party's public keys, each as Canton's `SigningPublicKey` in base64, and how many of them must sign. */
const SigningKeys = z.object({ threshold: z.number(), keys: z.array(z.string()) });
type SigningKeys = z.infer<typeof SigningKeys>;

/** A party's `PartyToParticipant` mapping on one synchronizer. */
export const Hosting = z.object({
  synchronizer: z.string(),
  serial: z.number(),
  threshold: z.number(),
  hosts: z.array(z.object({ participant: z.string(), permission: z.enum(PERMISSIONS) })),
  signingKeys: SigningKeys.optional(),
});
export type Hosting = z.infer<typeof Hosting>;

/** Values of `transaction_type`, from `TopologyMapping.Code`, and of `operation`. */
const PARTY_TO_PARTICIPANT = 9;
const PARTY_TO_KEY = 18;
const REPLACE = 1;

/** The field with a party's signing keys, by the version of its `TopologyTransaction`. */
const KEYS_FIELD: Readonly<Record<number, number>> = { 30: 6, 31: 4 };

/** The topology store of one physical synchronizer. */
interface Store {
  readonly synchronizer: string;
  readonly hostings: Map<string, Hosting>;
  /** By party: its deprecated `PartyToKeyMapping`, as a byte string, which takes less memory than a buffer. */
  readonly keyMappings: Map<string, string>;
  newestChange: number;
  rows: number;
}

/** Reads which parties the participant hosts from its synchronizers' topology stores. */
export class Topology {
  readonly readers: TableReaders;
  readonly #stores = new Map<string, Store>();
  readonly #state: LedgerState;

  constructor(state: LedgerState) {
    this.#state = state;
    this.readers = {
      common_topology_transactions: {
        columns: [
          'store_id',
          'transaction_type',
          'namespace',
          'identifier',
          'valid_from',
          'valid_until',
          'operation',
          'instance',
          'rejection_reason',
          'is_proposal',
        ],
        after: ['common_node_id', 'common_static_strings'],
        read: (row) => this.#read(row),
      },
    };
  }

  /** By party. The participant's own party needs no mapping, so its list may be empty. */
  listHostedParties(): Map<string, Hosting[]> {
    const parties = new Map<string, Hosting[]>([[this.#state.uid, []]]);
    for (const stores of Map.groupBy(this.#stores.values(), ({ synchronizer }) => synchronizer).values()) {
      // An upgrade copies the store. The old one then stands still, and the copy may be incomplete.
      const [store] = stores.toSorted((a, b) => b.newestChange - a.newestChange || b.rows - a.rows);
      for (const [party, hosting] of store?.hostings ?? []) {
        const signingKeys = hosting.signingKeys ?? parseKeyMapping(store?.keyMappings.get(party));
        parties.getOrInsert(party, []).push({ ...hosting, ...(signingKeys && { signingKeys }) });
      }
    }
    return parties;
  }

  #read(row: Row): void {
    const generation = parseGeneration(this.#state.getStaticString(row.getInteger('store_id')));
    const isAccepted = row.getText('is_proposal') === 'f' && row.findText('rejection_reason') === undefined;
    if (generation === undefined || !isAccepted) return;

    const store = this.#stores.getOrInsertComputed(generation.id, () => createStore(generation.synchronizer));
    store.newestChange = Math.max(store.newestChange, row.getInteger('valid_from'));
    store.rows += 1;

    const type = row.getInteger('transaction_type');
    const isInForce = row.findInteger('valid_until') === undefined && row.getInteger('operation') === REPLACE;
    if (!isInForce || (type !== PARTY_TO_PARTICIPANT && type !== PARTY_TO_KEY)) return;

    const party = `${row.getText('identifier')}::${row.getText('namespace')}`;
    const instance = row.getBytes('instance');
    if (type === PARTY_TO_KEY) {
      store.keyMappings.set(party, parseTransaction(instance).mapping.getText(16, 'latin1'));
      return;
    }

    // The table has every party of the network.
    const { uid } = this.#state;
    const hosting = instance.includes(uid) ? parseHosting(store.synchronizer, instance) : undefined;
    const isHosted = party === uid || hosting?.hosts.some(({ participant }) => participant === `PAR::${uid}`) === true;
    if (hosting !== undefined && isHosted) store.hostings.set(party, hosting);
  }
}

const createStore = (synchronizer: string): Store => ({
  synchronizer,
  hostings: new Map(),
  keyMappings: new Map(),
  newestChange: Number.NEGATIVE_INFINITY,
  rows: 0,
});

/** Unwraps a `SignedTopologyTransaction`. It and its transaction each have a versioned envelope. */
function parseTransaction(instance: Buffer): { version: number; serial: number; mapping: Message } {
  const envelope = new Message('a topology transaction', instance).getMessage(1).getMessage(1);
  const transaction = envelope.getMessage(1);
  return { version: envelope.getInteger(2), serial: transaction.getInteger(2), mapping: transaction.getMessage(3) };
}

function parseHosting(synchronizer: string, instance: Buffer): Hosting {
  const { version, serial, mapping } = parseTransaction(instance);
  const keysField = KEYS_FIELD[version];
  if (keysField === undefined) throw new ParticipantUnreadable(`a party’s hosting has the unknown format ${version}`);

  const hosting = mapping.getMessage(9);
  const [keys] = hosting.listMessages(keysField);
  return {
    synchronizer,
    serial,
    threshold: hosting.getInteger(2),
    hosts: hosting.listMessages(3).map((host) => ({
      participant: `PAR::${host.getText(1)}`,
      permission: PERMISSIONS[host.getInteger(2)] ?? 'unknown',
    })),
    ...(keys && { signingKeys: { threshold: keys.getInteger(2), keys: keys.listTexts(1, 'base64') } }),
  };
}

function parseKeyMapping(bytes: string | undefined): SigningKeys | undefined {
  if (bytes === undefined) return undefined;
  const mapping = new Message('a party’s keys', Buffer.from(bytes, 'latin1'));
  return { threshold: mapping.getInteger(3), keys: mapping.listTexts(4, 'base64') };
}
