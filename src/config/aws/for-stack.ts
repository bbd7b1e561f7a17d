import { maskSecrets } from '../yaml/without-secrets.ts';

const NAME = String.raw`[\w.-]*(?:pass|pwd|secret|token|key|credential|auth)[\w.-]*`;
const VALUE = String.raw`(?!(?:yes|no|true|false|accept-new)(?:\s|$))\S`;

/** The usual ways to write a secret into a command or an address. A password that is a plain argument is not found. */
const SECRET = new RegExp(
  [
    String.raw`\b(?:Bearer|Basic) +${VALUE}`,
    String.raw`://[^/\s:@]*:\S+@`,
    String.raw`https?://[^\s?'"]*(?:\?[^\s'"]|/(?=[\w-]*\d)[\w-]{20})`,
    String.raw`\b${NAME}(?:=|['"]?: +)${VALUE}`,
    String.raw`(?:^|\s)--?${NAME} +(?!-)${VALUE}`,
    String.raw`(?:^|\s)(?:-u|--user)[ =]?['"]?[^\s:'"]+:(?!\d+(?:\s|$))[^\s'"]`,
    String.raw`\bsshpass +-p *${VALUE}`,
  ].join('|'),
  'i',
);

/**
 * The config for a stack's output. `--stack` must be able to run its commands, and a template cannot be encrypted, so
 * only values that show a secret are masked. The config still loads, and what needs such a value fails with the mask in
 * its message. Masks differ where the values do, because `via` and paths tell servers apart.
 */
export function removeSecretsForStack(document: object): object {
  const numbers = new Map<string, number>();
  return maskSecrets(document, {
    isReadable: (text) => !SECRET.test(text),
    getMask: (value) => {
      numbers.set(value, numbers.get(value) ?? numbers.size + 1);
      return `not-in-the-stack-use-a-config-file-${numbers.get(value)}`;
    },
  }).document;
}
