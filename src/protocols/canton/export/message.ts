import { ParticipantUnreadable } from './errors.ts';

/** Wire types. */
const VARINT = 0;
const LENGTH_DELIMITED = 2;
const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 };

/** The entries that each field has in `Message.#fields`. */
const STRIDE = 3;

/** A Protocol Buffers message that must be whole. It keeps only offsets, because an export reads millions. */
export class Message {
  readonly #name: string;
  readonly #bytes: Buffer;
  /** For each field: its tag, and then its start and end, or its integer twice. */
  readonly #fields: number[] = [];
  #at: number;

  /** `name` describes it in errors. Throws `ParticipantUnreadable`. */
  constructor(name: string, bytes: Buffer, start = 0, end = bytes.length) {
    this.#name = name;
    this.#bytes = bytes;
    this.#at = start;

    while (this.#at < end) {
      const tag = this.#readVarint();
      if (tag % 8 === VARINT) {
        const value = this.#readVarint();
        this.#fields.push(tag, value, value);
        continue;
      }
      const length = tag % 8 === LENGTH_DELIMITED ? this.#readVarint() : (FIXED_BYTES[tag % 8] ?? this.#throwDamaged());
      this.#fields.push(tag, this.#at, this.#at + length);
      this.#at += length;
    }
    if (this.#at !== end) this.#throwDamaged();
  }

  listTexts(number: number, encoding: BufferEncoding = 'utf8'): string[] {
    return this.#list(number, (start, end) => this.#bytes.toString(encoding, start, end));
  }

  listMessages(number: number): Message[] {
    return this.#list(number, (start, end) => new Message(this.#name, this.#bytes, start, end));
  }

  /** Like the next two, it throws if the field is absent. */
  getText(number: number, encoding: BufferEncoding = 'utf8'): string {
    return this.listTexts(number, encoding)[0] ?? this.#throwDamaged();
  }

  getBytes(number: number): Buffer {
    return this.#list(number, (start, end) => this.#bytes.subarray(start, end))[0] ?? this.#throwDamaged();
  }

  getMessage(number: number): Message {
    return this.listMessages(number)[0] ?? this.#throwDamaged();
  }

  /** An absent field is 0, as in proto3. */
  getInteger(number: number): number {
    return this.#list(number, (value) => value, VARINT)[0] ?? 0;
  }

  #list<T>(number: number, read: (start: number, end: number) => T, type = LENGTH_DELIMITED): T[] {
    const fields = this.#fields;
    const found: T[] = [];
    for (let at = 0; at < fields.length; at += STRIDE)
      if (fields[at] === number * 8 + type) found.push(read(fields[at + 1] ?? 0, fields[at + 2] ?? 0));
    return found;
  }

  #readVarint(): number {
    for (let value = 0, scale = 1; scale < 2 ** 64; scale *= 128) {
      const byte = this.#bytes[this.#at++] ?? this.#throwDamaged();
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    return this.#throwDamaged();
  }

  #throwDamaged(): never {
    throw new ParticipantUnreadable(`${this.#name} is damaged, or has an unknown format`);
  }
}
