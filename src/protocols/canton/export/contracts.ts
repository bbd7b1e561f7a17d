import { Message } from './message.ts';

export interface Contract {
  /** In hexadecimal digits, as the Ledger API has it. */
  readonly id: string;
  /** `package-name:Module:Entity`. */
  readonly template: string;
  readonly signatories: readonly string[];
  /** The stakeholders that are no signatories. */
  readonly observers: readonly string[];
}

/** Reads a `FatContractInstance` in its `Versioned` envelope (Daml-LF's `transaction.proto`). */
export function parseContract(blob: Buffer): Contract {
  const instance = new Message('a contract', blob).getMessage(2);
  const template = instance.getMessage(3);
  const maintainers = instance.listMessages(1001).flatMap((key) => key.listTexts(2));

  return {
    id: instance.getBytes(1).toString('hex'),
    template: `${instance.getBytes(2).toString()}:${template.listTexts(2).join('.')}:${template.listTexts(3).join('.')}`,
    signatories: [...maintainers, ...instance.listTexts(5)],
    observers: instance.listTexts(6),
  };
}

/** Reads the contracts in a stored `UnassignmentData`. Its versions 30 and 31 agree on these fields. */
export const parseUnassignedContracts = (data: Buffer): Contract[] =>
  new Message('a reassignment', data)
    .getMessage(1)
    .listMessages(2)
    .map((each) => parseContract(each.getBytes(1)));

/** Where and how a contract is active. */
export interface Activation {
  readonly synchronizer: string;
  readonly representativePackage: string;
  readonly reassignmentCounter: number;
}

const VERSION = 30;

/**
 * One record of the file that `repair.import_acs` reads, with its length: Canton's versioned `ActiveContract` around the
 * Ledger API's. Of the created event, an import reads only these three fields.
 */
export function encodeImportRecord(id: string, blob: Buffer, activation: Activation): Buffer {
  const event = [
    ...encodeBytes(3, [Buffer.from(id)]),
    ...encodeBytes(7, [blob]),
    ...encodeBytes(15, [Buffer.from(activation.representativePackage)]),
  ];
  const active = [
    ...encodeBytes(1, event),
    ...encodeBytes(2, [Buffer.from(activation.synchronizer)]),
    ...encodeInteger(3, activation.reassignmentCounter),
  ];
  const record = [...encodeBytes(1, encodeBytes(1, active)), ...encodeInteger(2, VERSION)];
  return joinParts([...encodeVarint(measure(record)), ...record]);
}

/** A byte, or bytes. `encodeMessage` would copy the blob at each level, which doubles the time of an export. */
type Part = number | Buffer;

const measure = (parts: readonly Part[]): number =>
  parts.reduce<number>((sum, part) => sum + (typeof part === 'number' ? 1 : part.length), 0);

const encodeVarint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...encodeVarint(Math.floor(value / 128))];

const encodeBytes = (field: number, parts: readonly Part[]): Part[] => [
  field * 8 + 2,
  ...encodeVarint(measure(parts)),
  ...parts,
];

const encodeInteger = (field: number, value: number): Part[] =>
  value === 0 ? [] : [field * 8, ...encodeVarint(value)];

function joinParts(parts: readonly Part[]): Buffer {
  const joined = Buffer.allocUnsafe(measure(parts));
  let at = 0;
  for (const part of parts) at = typeof part === 'number' ? joined.writeUInt8(part, at) : at + part.copy(joined, at);
  return joined;
}
