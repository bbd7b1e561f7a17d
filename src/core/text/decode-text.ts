/** Decodes a user-supplied text file: UTF-8, or UTF-16 with a byte order mark, with any line endings. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(readByteOrderMark(bytes)).decode(bytes).replace(/\r(?!\n)/g, '\n');
}

function readByteOrderMark([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return 'utf-8';
}
