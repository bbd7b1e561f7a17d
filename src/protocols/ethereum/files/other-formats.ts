import { defineError } from '#core/errors.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';

/** The file is in another format than a block export. That does not mean it is damaged. */
export const OtherForm = defineError('OtherForm', 'usage', (file: string, { is, remedy }: FileFormat) => [
  `${file} is ${is}, not a file of blocks from \`geth export\``,
  remedy.replaceAll(/\bFILE\b/g, () => quoteShellPath(file)),
]);

export interface FileFormat {
  readonly is: string;
  readonly remedy: string;
}

const formatUnpackRemedy = (command: string): string =>
  `Unpack it first with \`${command}\`. Then give the unpacked file.`;

/** Magic bytes of formats that users may pass by mistake. No block starts with any of them. */
const FORMATS: readonly (FileFormat & { readonly magic: string })[] = [
  { magic: '425a68', is: 'compressed twice', remedy: formatUnpackRemedy('bzip2 -dk FILE') },
  { magic: '1f8b', is: 'compressed twice', remedy: formatUnpackRemedy('gzip -dk FILE') },
  { magic: '28b52ffd', is: 'compressed twice', remedy: formatUnpackRemedy('zstd -d FILE') },
  { magic: 'fd377a585a00', is: 'compressed by xz', remedy: formatUnpackRemedy('xz -dk FILE') },
  { magic: '04224d18', is: 'compressed by lz4', remedy: formatUnpackRemedy('lz4 -dk FILE') },
  { magic: '4c5a4950', is: 'compressed by lzip', remedy: formatUnpackRemedy('lzip -dk FILE') },
  { magic: '504b0304', is: 'a zip archive', remedy: formatUnpackRemedy('unzip FILE') },
  { magic: '504b0506', is: 'an empty zip archive', remedy: 'Fetch the file again.' },
  { magic: '1f9d', is: 'compressed by compress', remedy: formatUnpackRemedy('uncompress -k FILE') },
  { magic: '526172211a07', is: 'a rar archive', remedy: formatUnpackRemedy('unrar x FILE') },
  {
    magic: Buffer.from('Salted__').toString('hex'),
    is: 'encrypted by openssl',
    remedy: formatUnpackRemedy('openssl enc -d -in FILE -out OUT …'),
  },
  { magic: '377abcaf271c', is: 'a 7z archive', remedy: formatUnpackRemedy('7z x FILE') },
  {
    magic: Buffer.from('age-encryption.org/').toString('hex'),
    is: 'encrypted by age',
    remedy: formatUnpackRemedy('age -d -i IDENTITY -o OUT FILE'),
  },
  {
    magic: '7b',
    is: 'JSON',
    remedy:
      'If it is the genesis, give it with `--genesis FILE`. If it has blocks, export them again in binary form into a new ' +
      'file, with `besu blocks export --format=RLP` or `geth export`: both overwrite the file that they are given.',
  },
  {
    magic: '00051607',
    is: 'a file in which macOS keeps the attributes of another one',
    remedy: 'Leave it out. On macOS, `COPYFILE_DISABLE=1 tar …` packs an archive without such files.',
  },
  {
    magic: 'fffe',
    is: 'text in UTF-16',
    remedy: 'If it is a list of SHA-256, save it as UTF-8 without a byte order mark.',
  },
  { magic: '3c', is: 'a page of HTML or XML', remedy: 'Read the page, then fetch the file again.' },
];

const TEXT: FileFormat = {
  is: 'text',
  remedy: 'Read the text. If it is blocks in text form, convert them to bytes with `xxd -r -p` or `base64 -d`.',
};
const isText = (head: Buffer): boolean => head.length > 0 && /^(?:\ufeff)?[\t\n\r -~]+$/.test(head.toString());

/** Identifies a known format other than a block export by its first bytes. Undefined if none matches. */
export const detectUnsupportedFileFormat = (head: Buffer): FileFormat | undefined =>
  FORMATS.find(({ magic }) => head.toString('hex', 0, magic.length / 2) === magic) ?? (isText(head) ? TEXT : undefined);
