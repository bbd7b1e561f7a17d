/** A string of this length is not kept in the outline. Then it must be Base64, as contracts and packages are. */
const LONGEST_KEPT = 64 * 1024;

/** Far above a real outline, which has users, names of packages and the participant's keys. */
const LONGEST_OUTLINE = 64 * 2 ** 20;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COLON = 0x3a;
const COMMA = 0x2c;
const isOpening = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosing = (byte: number): boolean => byte === 0x7d || byte === 0x5d;

/** Where a string ends, or has an escaped character. Most of a dump is a few long strings. */
function endOfPlain(bytes: Uint8Array, from: number): number {
  let at = from;
  while (at < bytes.length && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH) at += 1;
  return at;
}

/** Stands in the outline for a long string. It is not Base64. */
export const LONG = '~long';

/**
 * Reads a JSON object of any length in bounded memory. It passes on the bytes of one field, and keeps an outline: the same JSON
 * with `LONG` in place of each long string. Whether all of it is JSON, the outline shows.
 */
export class Outline {
  readonly #field: string;
  readonly #refuse: (why: string) => never;
  #kept = Buffer.alloc(1024 * 1024);
  #size = 0;
  /** Where the string that is being read begins in the outline; undefined outside of strings. */
  #string: number | undefined;
  #isLong = false;
  #isEscaped = false;
  #depth = 0;
  /** The last string at the top of the object, which may be the name of a field. */
  #name = '';
  #isPassing = false;
  #hasPassed = false;

  /** `refuse` gets a reason that quotes nothing. */
  constructor(field: string, refuse: (why: string) => never) {
    this.#field = field;
    this.#refuse = refuse;
  }

  /** The parts of `bytes` that belong to the field's value. */
  read(bytes: Uint8Array): Uint8Array[] {
    const passed: Uint8Array[] = [];
    // Where the bytes begin that are not in the outline yet, and those that are passed on.
    let [from, passFrom] = [0, 0];
    for (let at = 0; at < bytes.length; at += 1) {
      if (this.#string !== undefined && !this.#isEscaped) at = endOfPlain(bytes, at);
      const byte = bytes[at];
      if (byte === undefined) break;
      if (this.#string !== undefined) {
        if (this.#isEscaped) this.#isEscaped = false;
        else if (byte === BACKSLASH) this.#isEscaped = true;
        else if (byte === QUOTE) {
          this.#keep(bytes.subarray(from, at));
          this.#endString(this.#string);
          from = at;
        }
      } else if (byte === QUOTE) {
        this.#keep(bytes.subarray(from, at + 1));
        this.#string = this.#size;
        from = at + 1;
      } else {
        const wasPassing = this.#isPassing;
        this.#step(byte);
        if (!wasPassing && this.#isPassing) passFrom = at + 1;
        if (wasPassing && !this.#isPassing) passed.push(bytes.subarray(passFrom, at));
      }
    }
    this.#keep(bytes.subarray(from));
    if (this.#isPassing) passed.push(bytes.subarray(passFrom));
    return passed;
  }

  /** The caller must overwrite it after use. */
  end(): Buffer {
    return this.#kept.subarray(0, this.#size);
  }

  /** Reads a byte outside of strings. */
  #step(byte: number): void {
    if (isOpening(byte)) this.#depth += 1;
    else if (isClosing(byte)) this.#depth -= 1;
    if (this.#depth === 1 && byte === COLON && this.#name === this.#field) {
      if (this.#hasPassed) this.#refuse(`it has the field ${this.#field} twice`);
      [this.#isPassing, this.#hasPassed] = [true, true];
    } else if (this.#depth === 0 || (this.#depth === 1 && byte === COMMA)) this.#isPassing = false;
  }

  #keep(bytes: Uint8Array): void {
    if (this.#isLong) {
      this.#expectBase64(bytes);
      return;
    }
    if (this.#size + bytes.length > this.#kept.length) this.#grow(bytes.length);
    this.#kept.set(bytes, this.#size);
    this.#size += bytes.length;
    if (this.#string === undefined || this.#size - this.#string <= LONGEST_KEPT) return;
    this.#expectBase64(this.#kept.subarray(this.#string, this.#size));
    [this.#size, this.#isLong] = [this.#string, true];
  }

  #endString(start: number): void {
    const isLong = this.#isLong;
    [this.#string, this.#isLong] = [undefined, false];
    if (isLong) this.#keep(Buffer.from(LONG));
    if (this.#depth === 1) this.#name = this.#kept.toString('latin1', start, this.#size);
  }

  #expectBase64(bytes: Uint8Array): void {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
    if (!/^[A-Za-z0-9+/=]*$/.test(text)) this.#refuse('a long field of it is not Base64');
  }

  #grow(by: number): void {
    if (this.#size + by > LONGEST_OUTLINE) this.#refuse('it has far more fields than a dump');
    const larger = Buffer.alloc(2 * (this.#size + by));
    larger.set(this.#kept.subarray(0, this.#size));
    // It may hold keys.
    this.#kept.fill(0);
    this.#kept = larger;
  }
}
