import type { FactRow } from '#core/sets/facts.ts';

export const NAMESPACE = `1220${'ab'.repeat(32)}`;
export const PARTICIPANT = `PAR::alice::${NAMESPACE}`;
export const KEYS = ['namespace', 'signing', 'encryption'] as const;

export const bytea = (bytes: Uint8Array | string): string => `\\x${Buffer.from(bytes).toString('hex')}`;
/** The stored bytes of a key, without Canton's wrapper. */
export const keyOf = (kind: 'public' | 'secret', name: string): string => `${kind} key for ${name}`.padEnd(100, '.');

/** A transaction in the participant's own store. Its bytes are not a real one: nothing may depend on them but the names. */
export const transaction = (id: number, type: string, more: FactRow = {}): [string, FactRow] => [
  'common_topology_transactions',
  {
    id: String(id),
    store_id: '7',
    transaction_type: type,
    namespace: NAMESPACE,
    is_proposal: 'f',
    rejection_reason: null,
    sequenced: '1000001',
    valid_from: '1000001',
    valid_until: null,
    instance: bytea(`<${id} ${PARTICIPANT}>`),
    ...more,
  },
];

export const DELEGATION = '1';
export const OWNER_TO_KEY = '4';
export const VETTED_PACKAGES = '8';
export const OWN_KEYS = transaction(2, OWNER_TO_KEY);

export type Rows = readonly (readonly [string, FactRow])[];

/** The tables of a participant that has these keys and transactions. */
export const participant = (transactions: Rows = [OWN_KEYS], key: FactRow = {}): Rows => [
  ['common_node_id', { identifier: 'alice', namespace: NAMESPACE }],
  ['common_static_strings', { id: '7', string: 'Authorized', source: '3' }],
  ...KEYS.flatMap((name): Rows => {
    const key_id = `fingerprint-of-${name}`;
    const purpose = name === 'encryption' ? '1' : '0';
    const data = (kind: 'public' | 'secret') => bytea(`\n\x64${keyOf(kind, name)}\x10\x1e`);
    return [
      ['common_crypto_public_keys', { key_id, purpose, name, data: data('public') }],
      ['common_crypto_private_keys', { key_id, purpose, name, data: data('secret'), wrapper_key_id: null, ...key }],
    ];
  }),
  ...transactions,
];
