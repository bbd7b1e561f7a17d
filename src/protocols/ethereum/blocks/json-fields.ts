import * as z from 'zod';
import type { RlpItem } from './rlp-write.ts';

/** Converts a JSON-RPC field value to an RLP item. Throws a `ZodError` if the value is malformed. */
export type FieldCodec = (value: unknown) => RlpItem;
/** The JSON field names of a header, transaction or other object, each with its converter, in RLP list order. */
export type FieldCodecs = readonly (readonly [name: string, codec: FieldCodec])[];

const Data = z.string().regex(/^0x(?:[0-9a-f]{2})*$/i);
const Quantity = z.string().regex(/^0x[0-9a-f]+$/i);
const Objects = z.array(z.record(z.string(), z.unknown()));

const decodeHex = (digits: string): Uint8Array => Buffer.from(digits, 'hex');
const convertHexDataToBytes: FieldCodec = (value) => decodeHex(Data.parse(value).slice(2));

/** RLP integers have no leading zeros, and 0 is the empty string. */
const convertHexQuantityToBytes: FieldCodec = (value) => {
  const digits = Quantity.parse(value).slice(2).replace(/^0+/, '');
  return decodeHex(digits.length % 2 === 0 ? digits : `0${digits}`);
};

/** Empty if the transaction creates a contract. */
const encodeRecipient: FieldCodec = (value) =>
  value === null || value === undefined ? decodeHex('') : convertHexDataToBytes(value);
const encodeDataList: FieldCodec = (value) => z.array(z.unknown()).parse(value).map(convertHexDataToBytes);

/** The codec converts an object to an RLP list of these fields. */
export const createObjectCodec =
  (fields: FieldCodecs): FieldCodec =>
  (value) => {
    const object = z.record(z.string(), z.unknown()).parse(value);
    return fields.map(([name, codec]) => codec(object[name]));
  };

export const createObjectListCodec =
  (fields: FieldCodecs): FieldCodec =>
  (value) =>
    Objects.parse(value).map(createObjectCodec(fields));

const defineData = (...names: string[]): FieldCodecs => names.map((name) => [name, convertHexDataToBytes]);
const defineNumbers = (...names: string[]): FieldCodecs => names.map((name) => [name, convertHexQuantityToBytes]);

/** Fields of every header, in the order of the yellow paper. */
export const HEADER: FieldCodecs = [
  ...defineData('parentHash', 'sha3Uncles', 'miner', 'stateRoot', 'transactionsRoot', 'receiptsRoot', 'logsBloom'),
  ...defineNumbers('difficulty', 'number', 'gasLimit', 'gasUsed', 'timestamp'),
  ...defineData('extraData', 'mixHash', 'nonce'),
];

/** Fields that London, Shanghai, Cancun, Prague and Amsterdam have added, in order. */
export const LATER_HEADER: FieldCodecs = [
  ...defineNumbers('baseFeePerGas'),
  ...defineData('withdrawalsRoot'),
  ...defineNumbers('blobGasUsed', 'excessBlobGas'),
  ...defineData('parentBeaconBlockRoot', 'requestsHash', 'blockAccessListHash'),
  ...defineNumbers('slotNumber'),
];

export const WITHDRAWAL: FieldCodecs = [
  ...defineNumbers('index', 'validatorIndex'),
  ...defineData('address'),
  ...defineNumbers('amount'),
];

const CALL: FieldCodecs = [
  ...defineNumbers('gas'),
  ['to', encodeRecipient],
  ...defineNumbers('value'),
  ...defineData('input'),
];
const SIGNED = defineNumbers('yParity', 'r', 's');
const ACCESS: FieldCodecs = [...defineData('address'), ['storageKeys', encodeDataList]];
const ACCESSES: FieldCodecs = [['accessList', createObjectListCodec(ACCESS)]];
const FEES: FieldCodecs = [...defineNumbers('chainId', 'nonce', 'maxPriorityFeePerGas', 'maxFeePerGas'), ...CALL];
const AUTHORIZATION: FieldCodecs = [
  ...defineNumbers('chainId'),
  ...defineData('address'),
  ...defineNumbers('nonce'),
  ...SIGNED,
];

/** Fields by transaction type (EIP-2718). Type 0, which includes Quorum's private ones, has no type prefix. */
export const TRANSACTIONS: Readonly<Record<number, FieldCodecs>> = {
  0: [...defineNumbers('nonce', 'gasPrice'), ...CALL, ...defineNumbers('v', 'r', 's')],
  1: [...defineNumbers('chainId', 'nonce', 'gasPrice'), ...CALL, ...ACCESSES, ...SIGNED],
  2: [...FEES, ...ACCESSES, ...SIGNED],
  3: [...FEES, ...ACCESSES, ...defineNumbers('maxFeePerBlobGas'), ['blobVersionedHashes', encodeDataList], ...SIGNED],
  4: [...FEES, ...ACCESSES, ['authorizationList', createObjectListCodec(AUTHORIZATION)], ...SIGNED],
};
