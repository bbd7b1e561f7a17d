import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { ParticipantUnreadable } from './errors.ts';

/** A Protocol Buffers message that must be whole. Its values share the memory of its bytes. */
export class Message {
  readonly #name: string;
  readonly #numbers: number[] = [];
  readonly #values: (Buffer | number)[] = [];

  /** `name` describes it in errors. Throws `ParticipantUnreadable`. */
  constructor(name: string, bytes: Buffer) {
    this.#name = name;
    try {
      const reader = new BinaryReader(bytes);
      while (reader.pos < reader.len) {
        const [number, type] = reader.tag();
        if (type === WireType.LengthDelimited) this.#values.push(reader.bytes() as Buffer);
        else if (type === WireType.Varint) this.#values.push(reader.uint32());
        else reader.skip(type, number);
        if (this.#values.length > this.#numbers.length) this.#numbers.push(number);
      }
    } catch (cause) {
      throw this.#createError({ cause });
    }
  }

  listBytes(number: number): Buffer[] {
    return this.#values.filter(
      (value, at): value is Buffer => this.#numbers[at] === number && typeof value !== 'number',
    );
  }

  listTexts(number: number): string[] {
    return this.listBytes(number).map((bytes) => bytes.toString());
  }

  listMessages(number: number): Message[] {
    return this.listBytes(number).map((bytes) => new Message(this.#name, bytes));
  }

  /** Throws if the field is absent. */
  getBytes(number: number): Buffer {
    const value = this.#values[this.#numbers.indexOf(number)];
    if (value === undefined || typeof value === 'number') throw this.#createError();
    return value;
  }

  getMessage(number: number): Message {
    return new Message(this.#name, this.getBytes(number));
  }

  /** The lower 32 bits. An absent field is 0, as in proto3. */
  getInteger(number: number): number {
    const value = this.#values[this.#numbers.indexOf(number)] ?? 0;
    if (typeof value !== 'number') throw this.#createError();
    return value;
  }

  #createError(options?: ErrorOptions): Error {
    return new ParticipantUnreadable(`${this.#name} is damaged, or has an unknown format`, undefined, options);
  }
}
