import { isInFuture } from '#core/time/future.ts';
import { parseExactTime } from '#core/time/parse-time.ts';
import { isAsOfName, parseBucketSettings } from '#stores/address.ts';
import { VAULT_KINDS } from '#stores/kinds.ts';

/**
 * Describes the parameters of a vault's address that will not do what they seem to. Empty for any other text.
 * The value of an unknown parameter may be a secret, so it is never quoted.
 */
export function listAddressWarnings(text: string, now: Date): string[] {
  const url = URL.parse(text);
  const [, kind] = VAULT_KINDS.find(([, { scheme }]) => url?.protocol === `${scheme}:`) ?? [];
  if (url === null || kind === undefined) return [];

  const { parameters } = kind;
  const place = `${url.protocol}//${url.host}${url.pathname}`;
  const known =
    parameters.length === 0 ? 'A folder has no parameters.' : `The parameters are ${parameters.join(', ')}.`;
  const given = Map.groupBy(url.searchParams.keys(), (name) => (isAsOfName(name) ? 'asOf' : name));
  const { asOf } = parseBucketSettings(url, '');

  const warnings: string[] = [];
  for (const [name, { length }] of given) {
    if (!parameters.includes(name)) {
      warnings.push(`the parameter "${name}" of ${place} is unknown, and is ignored. ${known}`);
    } else if (length > 1) {
      const used = name === 'asOf' ? `the first, ${asOf},` : 'one value';
      warnings.push(`${name} is repeated in the address of ${place}, and only ${used} is used. Give it once.`);
    }
  }
  return parameters.includes('asOf') ? [...warnings, ...listAsOfWarnings(asOf, now)] : warnings;
}

/** Warns of a time in the future. One that is malformed is refused when the vault is opened. */
export function listAsOfWarnings(asOf: string | undefined, now: Date): string[] {
  if (asOf === undefined) return [];

  const time = parseExactTime(asOf);
  if (!('utc' in time) || !isInFuture(new Date(time.utc), now)) return [];
  return [
    `asOf ${asOf} is in the future, so the vault is read as it is now, with any changes of an attacker. Check the date and its time zone.`,
  ];
}
