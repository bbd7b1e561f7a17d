/** Decodes a user-supplied text file: UTF-8 or UTF-16, with or without a byte order mark, with any line endings. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(detectEncoding(bytes)).decode(bytes).replace(/\r(?!\n)/g, '\n');
}

function detectEncoding([first, second]: Uint8Array): string {
  // Such files begin with two ASCII characters. In UTF-16, each has one zero byte.
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}
