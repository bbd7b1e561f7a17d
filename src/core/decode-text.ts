/** Decodes a text file from a person: UTF-8 or UTF-16, with or without byte order mark, with any line ends. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r(?!\n)/g, '\n');
}

function encodingOf([first, second]: Uint8Array): string {
  // Such files begin with two ASCII characters. In UTF-16, each has one zero byte.
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}
