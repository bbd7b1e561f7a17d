import { isUtf8 } from 'node:buffer';

/** Text in an unknown encoding keeps each byte above 127 as a lone surrogate, which no real text has. */
const RAW_BASE = 0xdc00;
const RAW_BYTES = /([\udc80-\udcff]+)/u;

/** Decodes UTF-8, or any other bytes so that `encodeRawText` returns them. */
export const decodeRawText = (bytes: Buffer): string =>
  isUtf8(bytes)
    ? bytes.toString()
    : bytes.toString('latin1').replace(/[\x80-\xff]/g, (byte) => String.fromCharCode(RAW_BASE + byte.charCodeAt(0)));

export const encodeRawText = (text: string): Buffer =>
  Buffer.concat(text.split(RAW_BYTES).map((part, at) => Buffer.from(part, at % 2 === 0 ? 'utf8' : 'latin1')));
