/** Longer strings are left out of the outline. They must be Base64, as contracts and packages are. */
const MAX_STRING_BYTES = 64 * 1024;

/** Far larger than a real outline, which holds only users, package names and the participant's keys. */
const MAX_OUTLINE_BYTES = 64 * 2 ** 20;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COLON = 0x3a;
const COMMA = 0x2c;
const isOpeningBracket = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosingBracket = (byte: number): boolean => byte === 0x7d || byte === 0x5d;

/** Fast path through a string's contents, because most of a dump is a few long strings. */
function findQuoteOrBackslash(bytes: Uint8Array, startOffset: number): number {
  let at = startOffset;
  while (at < bytes.length && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH) at += 1;
  return at;
}

/** Replaces a long string in the outline. It is not valid Base64, so it cannot be mistaken for data. */
export const LONG_STRING_PLACEHOLDER = '~long';

/**
 * Reads a JSON object of any size in bounded memory. Passes through the bytes of one field, and builds an outline: the
 * same JSON with a placeholder for each long string. Parsing the outline validates the document.
 */
export class Outline {
  readonly #field: string;
  readonly #fail: (why: string) => never;
  #kept = Buffer.alloc(1024 * 1024);
  #size = 0;
  /** Offset in the outline where the current string starts. Undefined outside of strings. */
  #string: number | undefined;
  #isLong = false;
  #isEscaped = false;
  #depth = 0;
  /** The last string seen at the top level, which may be a field name. */
  #name = '';
  #isPassing = false;
  #hasPassed = false;

  /** The reason passed to `fail` never quotes the document. */
  constructor(field: string, fail: (why: string) => never) {
    this.#field = field;
    this.#fail = fail;
  }

  /** Consumes a chunk, and returns the parts of it that belong to the field's value. */
  consumeAndExtractFieldBytes(bytes: Uint8Array): Uint8Array[] {
    const passed: Uint8Array[] = [];
    // Chunk offsets: `from` is the first byte not yet copied to the outline, `passFrom` the first to return.
    let from = 0;
    let passFrom = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      if (this.#string !== undefined && !this.#isEscaped) at = findQuoteOrBackslash(bytes, at);
      const byte = bytes[at];
      if (byte === undefined) break;
      if (this.#string !== undefined) {
        if (this.#isEscaped) this.#isEscaped = false;
        else if (byte === BACKSLASH) this.#isEscaped = true;
        else if (byte === QUOTE) {
          this.#appendToOutline(bytes.subarray(from, at));
          this.#endString(this.#string);
          from = at;
        }
      } else if (byte === QUOTE) {
        this.#appendToOutline(bytes.subarray(from, at + 1));
        this.#string = this.#size;
        from = at + 1;
      } else {
        const wasPassing = this.#isPassing;
        this.#trackDepthAndFieldBoundary(byte);
        if (!wasPassing && this.#isPassing) passFrom = at + 1;
        if (wasPassing && !this.#isPassing) passed.push(bytes.subarray(passFrom, at));
      }
    }
    this.#appendToOutline(bytes.subarray(from));
    if (this.#isPassing) passed.push(bytes.subarray(passFrom));
    return passed;
  }

  /** Returns the outline. The caller must zero it after use, because it may contain keys. */
  getOutlineBytes(): Buffer {
    return this.#kept.subarray(0, this.#size);
  }

  /** Reads a byte outside of strings. */
  #trackDepthAndFieldBoundary(byte: number): void {
    if (isOpeningBracket(byte)) this.#depth += 1;
    else if (isClosingBracket(byte)) this.#depth -= 1;
    if (this.#depth === 1 && byte === COLON && this.#name === this.#field) {
      if (this.#hasPassed) this.#fail(`it has the field ${this.#field} twice`);
      [this.#isPassing, this.#hasPassed] = [true, true];
    } else if (this.#depth === 0 || (this.#depth === 1 && byte === COMMA)) this.#isPassing = false;
  }

  #appendToOutline(bytes: Uint8Array): void {
    if (this.#isLong) {
      this.#assertBase64(bytes);
      return;
    }
    if (this.#size + bytes.length > this.#kept.length) this.#growOutlineBuffer(bytes.length);
    this.#kept.set(bytes, this.#size);
    this.#size += bytes.length;
    if (this.#string === undefined || this.#size - this.#string <= MAX_STRING_BYTES) return;
    this.#assertBase64(this.#kept.subarray(this.#string, this.#size));
    [this.#size, this.#isLong] = [this.#string, true];
  }

  #endString(start: number): void {
    const isLong = this.#isLong;
    [this.#string, this.#isLong] = [undefined, false];
    if (isLong) this.#appendToOutline(Buffer.from(LONG_STRING_PLACEHOLDER));
    if (this.#depth === 1) this.#name = this.#kept.toString('latin1', start, this.#size);
  }

  #assertBase64(bytes: Uint8Array): void {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
    if (!/^[A-Za-z0-9+/=]*$/.test(text)) this.#fail('a long field of it is not Base64');
  }

  #growOutlineBuffer(additionalBytes: number): void {
    if (this.#size + additionalBytes > MAX_OUTLINE_BYTES) this.#fail('it has far more fields than a dump');
    const larger = Buffer.alloc(2 * (this.#size + additionalBytes));
    larger.set(this.#kept.subarray(0, this.#size));
    // Zero the old buffer, because it may contain keys.
    this.#kept.fill(0);
    this.#kept = larger;
  }
}
