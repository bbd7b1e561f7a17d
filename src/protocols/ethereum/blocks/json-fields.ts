import * as z from 'zod';
import type { RlpItem } from './rlp-write.ts';

/** Converts a field's value from JSON-RPC to RLP. Throws a `ZodError` if it has another form. */
export type FieldCodec = (value: unknown) => RlpItem;
/** The fields of a list, in order. */
export type Fields = readonly (readonly [name: string, codec: FieldCodec])[];

const Data = z.string().regex(/^0x(?:[0-9a-f]{2})*$/i);
const Quantity = z.string().regex(/^0x[0-9a-f]+$/i);
const Objects = z.array(z.record(z.string(), z.unknown()));

const bytes = (digits: string): Uint8Array => Buffer.from(digits, 'hex');
const data: FieldCodec = (value) => bytes(Data.parse(value).slice(2));

/** Without leading zeros. Empty for 0. */
const quantity: FieldCodec = (value) => {
  const digits = Quantity.parse(value).slice(2).replace(/^0+/, '');
  return bytes(digits.length % 2 === 0 ? digits : `0${digits}`);
};

/** Empty if the transaction creates a contract. */
const recipient: FieldCodec = (value) => (value === null || value === undefined ? bytes('') : data(value));
const dataList: FieldCodec = (value) => z.array(z.unknown()).parse(value).map(data);

/** Makes a list from an object with these fields. */
export const listOf =
  (fields: Fields): FieldCodec =>
  (value) => {
    const object = z.record(z.string(), z.unknown()).parse(value);
    return fields.map(([name, codec]) => codec(object[name]));
  };

export const listsOf =
  (fields: Fields): FieldCodec =>
  (value) =>
    Objects.parse(value).map(listOf(fields));

const all = (codec: FieldCodec, ...names: string[]): Fields => names.map((name) => [name, codec] as const);

/** Fields of every header, in the order of the yellow paper. */
export const HEADER: Fields = [
  ...all(data, 'parentHash', 'sha3Uncles', 'miner', 'stateRoot', 'transactionsRoot', 'receiptsRoot', 'logsBloom'),
  ...all(quantity, 'difficulty', 'number', 'gasLimit', 'gasUsed', 'timestamp'),
  ...all(data, 'extraData', 'mixHash', 'nonce'),
];

/** Fields that London, Shanghai, Cancun and Prague have added, in order. */
export const LATER_HEADER: Fields = [
  ...all(quantity, 'baseFeePerGas'),
  ...all(data, 'withdrawalsRoot'),
  ...all(quantity, 'blobGasUsed', 'excessBlobGas'),
  ...all(data, 'parentBeaconBlockRoot', 'requestsHash'),
];

export const WITHDRAWAL: Fields = [
  ...all(quantity, 'index', 'validatorIndex'),
  ...all(data, 'address'),
  ...all(quantity, 'amount'),
];

const CALL: Fields = [...all(quantity, 'gas'), ['to', recipient], ...all(quantity, 'value'), ...all(data, 'input')];
const SIGNED = all(quantity, 'yParity', 'r', 's');
const ACCESS: Fields = [...all(data, 'address'), ...all(dataList, 'storageKeys')];
const ACCESSES: Fields = [['accessList', listsOf(ACCESS)]];
const FEES: Fields = [...all(quantity, 'chainId', 'nonce', 'maxPriorityFeePerGas', 'maxFeePerGas'), ...CALL];
const AUTHORIZATION: Fields = [
  ...all(quantity, 'chainId'),
  ...all(data, 'address'),
  ...all(quantity, 'nonce'),
  ...SIGNED,
];

/** Fields by transaction type (EIP-2718). Type 0 is only the list, also for private transactions of Quorum. */
export const TRANSACTIONS: Readonly<Record<number, Fields>> = {
  0: [...all(quantity, 'nonce', 'gasPrice'), ...CALL, ...all(quantity, 'v', 'r', 's')],
  1: [...all(quantity, 'chainId', 'nonce', 'gasPrice'), ...CALL, ...ACCESSES, ...SIGNED],
  2: [...FEES, ...ACCESSES, ...SIGNED],
  3: [...FEES, ...ACCESSES, ...all(quantity, 'maxFeePerBlobGas'), ...all(dataList, 'blobVersionedHashes'), ...SIGNED],
  4: [...FEES, ...ACCESSES, ['authorizationList', listsOf(AUTHORIZATION)], ...SIGNED],
};
