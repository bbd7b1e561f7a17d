import { RLP } from '@ethereumjs/rlp';

/** Formats a block as `eth_getBlockByNumber` does. Decodes with a third-party RLP library, not with ours. */
export function toBlockJson(bytes: Uint8Array, hash: string, full: boolean): Record<string, unknown> {
  const [header, transactions, ommers, withdrawals] = RLP.decode(bytes) as unknown as [
    Raw[],
    Item[],
    Raw[][],
    Raw[][]?,
  ];
  return {
    ...toHeaderJson(header),
    hash,
    size: formatQuantity(Buffer.from(bytes.length.toString(16).padStart(8, '0'), 'hex')),
    transactions: transactions.map((one, index) =>
      full ? toTransactionJson(one) : `0x${String(index).padStart(64, '0')}`,
    ),
    uncles: ommers.map((_, index) => `0x${String(index).padStart(64, 'f')}`),
    ...(withdrawals === undefined ? {} : { withdrawals: withdrawals.map(createFieldFormatter(WITHDRAWAL)) }),
  };
}

export function toOmmerJson(bytes: Uint8Array, index: number): Record<string, unknown> | null {
  const [, , ommers] = RLP.decode(bytes) as unknown as [Raw[], Item[], Raw[][]];
  const ommer = ommers[index];
  return ommer === undefined ? null : { ...toHeaderJson(ommer), uncles: [] };
}

type Raw = Uint8Array;
type Item = Raw | Raw[];
type Field = readonly [name: string, show: (item: never) => unknown];

const formatData = (item: Raw): string => `0x${Buffer.from(item).toString('hex')}`;
const formatQuantity = (item: Raw): string => `0x${formatData(item).slice(2).replace(/^0+/, '') || '0'}`;
const formatRecipient = (item: Raw): string | null => (item.length === 0 ? null : formatData(item));
const formatAccessList = (list: [Raw, Raw[]][]) =>
  list.map(([address, keys]) => ({ address: formatData(address), storageKeys: keys.map(formatData) }));
const formatHashes = (list: Raw[]) => list.map(formatData);

const createFieldFormatter =
  (fields: readonly Field[]) =>
  (items: readonly unknown[]): Record<string, unknown> =>
    Object.fromEntries(
      fields.flatMap(([name, show], at) => (at < items.length ? [[name, show(items[at] as never)]] : [])),
    );

const HEADER: readonly Field[] = [
  ...(['parentHash', 'sha3Uncles', 'miner', 'stateRoot', 'transactionsRoot', 'receiptsRoot', 'logsBloom'] as const).map(
    (name) => [name, formatData] as const,
  ),
  ...(['difficulty', 'number', 'gasLimit', 'gasUsed', 'timestamp'] as const).map(
    (name) => [name, formatQuantity] as const,
  ),
  ...(['extraData', 'mixHash', 'nonce'] as const).map((name) => [name, formatData] as const),
  ['baseFeePerGas', formatQuantity],
  ['withdrawalsRoot', formatData],
  ['blobGasUsed', formatQuantity],
  ['excessBlobGas', formatQuantity],
  ['parentBeaconBlockRoot', formatData],
  ['requestsHash', formatData],
];
const toHeaderJson = createFieldFormatter(HEADER);

const WITHDRAWAL: readonly Field[] = [
  ['index', formatQuantity],
  ['validatorIndex', formatQuantity],
  ['address', formatData],
  ['amount', formatQuantity],
];

const defineQuantity = (name: string): Field => [name, formatQuantity];
const CALL: readonly Field[] = [
  defineQuantity('gas'),
  ['to', formatRecipient],
  defineQuantity('value'),
  ['input', formatData],
];
const FEES: readonly Field[] = [
  defineQuantity('chainId'),
  defineQuantity('nonce'),
  defineQuantity('maxPriorityFeePerGas'),
  defineQuantity('maxFeePerGas'),
  ...CALL,
];
const ACCESS: Field = ['accessList', formatAccessList];
const SIGNED: readonly Field[] = [defineQuantity('yParity'), defineQuantity('r'), defineQuantity('s')];
const AUTHORIZATION = createFieldFormatter([
  defineQuantity('chainId'),
  ['address', formatData],
  defineQuantity('nonce'),
  ...SIGNED,
]);

/** Fields by transaction type. Legacy transactions have no type. */
const TRANSACTIONS: Readonly<Record<number, readonly Field[]>> = {
  1: [defineQuantity('chainId'), defineQuantity('nonce'), defineQuantity('gasPrice'), ...CALL, ACCESS, ...SIGNED],
  2: [...FEES, ACCESS, ...SIGNED],
  3: [...FEES, ACCESS, defineQuantity('maxFeePerBlobGas'), ['blobVersionedHashes', formatHashes], ...SIGNED],
  4: [...FEES, ACCESS, ['authorizationList', (list: Raw[][]) => list.map(AUTHORIZATION)], ...SIGNED],
};
const LEGACY: readonly Field[] = [
  defineQuantity('nonce'),
  defineQuantity('gasPrice'),
  ...CALL,
  defineQuantity('v'),
  defineQuantity('r'),
  defineQuantity('s'),
];

function toTransactionJson(item: Item): Record<string, unknown> {
  if (Array.isArray(item)) return { type: '0x0', ...createFieldFormatter(LEGACY)(item) };
  const type = item[0] ?? 0;
  const fields = TRANSACTIONS[type];
  if (fields === undefined) return { type: `0x${type.toString(16)}` };
  const shown = createFieldFormatter(fields)(RLP.decode(item.subarray(1)) as Raw[]);
  return { type: `0x${type.toString(16)}`, ...shown, v: shown['yParity'] };
}
