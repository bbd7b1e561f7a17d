import * as z from 'zod';
import { POSTGRES_URL_PARAMETERS, splitPostgresHosts } from '#core/parsing/normalize-url.ts';
import { MONTH_SECONDS, YEAR_SECONDS } from '#core/sets/retention-policy.ts';
import { isTimeZone } from '#core/time/calendar.ts';

/** The type of a value with exactly one key of `Shape`. */
type OneOf<Shape extends z.ZodRawShape> = {
  [K in keyof Shape]: { readonly [P in K]: z.infer<Shape[P]> } & { readonly [P in Exclude<keyof Shape, K>]?: never };
}[keyof Shape];

/** Optional additional keys. */
type OptionalKeys<Shape extends z.ZodRawShape> = { readonly [P in keyof Shape]?: z.infer<Shape[P]> };

/** An object with exactly one key of `shape`, such as `{ folder: … }` or `{ s3: … }`, and any keys of `optional`. */
export function defineExactlyOneSchema<Shape extends z.ZodRawShape, More extends z.ZodRawShape = Record<never, never>>(
  shape: Shape,
  optional?: More,
): z.ZodType<OneOf<Shape> & OptionalKeys<More>> {
  const names = Object.keys(shape);
  return z
    .strictObject({ ...shape, ...optional })
    .partial()
    .refine((value) => names.filter((name) => Object.hasOwn(value, name)).length === 1, {
      error: `give exactly one of ${names.join(', ')}`,
      when: (payload) => typeof payload.value === 'object' && payload.value !== null,
    })
    .meta({ minProperties: 1, maxProperties: 1 + Object.keys(optional ?? {}).length }) as unknown as z.ZodType<
    OneOf<Shape> & OptionalKeys<More>
  >;
}

const secretPlaces = {
  env: z.string().min(1).describe('Name of an environment variable'),
  file: z.string().min(1).describe('Path of a file. One newline at its end is ignored'),
  secretsManager: z.string().min(1).describe('ARN or name of a secret in AWS Secrets Manager'),
};

/** A reference to a secret. The config never contains the secret itself. */
export const Secret = defineExactlyOneSchema(secretPlaces).meta({
  secret: true,
  description: 'The place of a secret, never the secret itself',
});
export type Secret = z.infer<typeof Secret>;

export const DatabasePassword = defineExactlyOneSchema({
  ...secretPlaces,
  command: z.string().min(1).describe('Prints the password. Runs before each connection, for at most 30 seconds'),
  rdsIam: z.literal(true).describe('Logs in to RDS with an IAM token of this process’s AWS identity'),
}).meta({ secret: true });
export type DatabasePassword = z.infer<typeof DatabasePassword>;

/** Makes a pattern match capitals too. The patterns of JSON Schema have no flags. */
const ignoreCase = (pattern: string): string =>
  pattern.replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);

/** By the start of the unit's name. */
const UNIT_SECONDS: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3600, d: 86_400, w: 604_800 };
/** A lone capital M is left out, because it often means months. */
const TIME_UNIT = `${ignoreCase('(?:second|sec|minute|min|hour|hr|day|week)s?|s|h|d|w')}|ms?`;
/** Never three decimals, because `1.500` is 1500 in many countries. */
const AMOUNT = String.raw`(?:0|[1-9]\d{0,6})(?:\.(?:\d{1,2}|\d{4,6}))?`;
const DURATION = `(?:${AMOUNT} ?(?:${TIME_UNIT}) ?){1,4}$`;
const WRITE_DURATION = 'write a number and a unit, such as 30 minutes, 4 hours or 2 days';

function sumSeconds(duration: string): number {
  let seconds = 0;
  for (const [, amount, unit = ''] of duration.toLowerCase().matchAll(/([\d.]+) ?(ms|[a-z])/g))
    seconds += Number(amount) * (UNIT_SECONDS[unit] ?? 0);
  return seconds === 0 ? 0 : Math.max(1, Math.round(seconds));
}

export const ADD_UNIT = 'add a unit to the number';

/** For durations and sizes, where quotes around a bare number would not help. */
export const TextWithUnit = z.string({ error: ({ input }) => (typeof input === 'number' ? ADD_UNIT : undefined) });

/** A duration such as `4 hours`, `1.5h` or `1h30m`, rounded to whole seconds. Only zero gives 0. */
export const SecondsOrZero = TextWithUnit.regex(new RegExp(`^${DURATION}`), { error: WRITE_DURATION }).transform(
  sumSeconds,
);

/** A duration of at least 1 second. The pattern excludes zero, so that the JSON Schema does too. */
export const Seconds = TextWithUnit.regex(new RegExp(`^(?=.*[1-9])${DURATION}`), {
  error: ({ input }) => (SecondsOrZero.safeParse(input).success ? 'write a duration longer than 0 s' : WRITE_DURATION),
}).transform(sumSeconds);

/** A lone `m` is left out: restic means months by it, and the config's other durations mean minutes. */
const PERIOD_UNITS = [
  ['years?|yrs?|y', YEAR_SECONDS],
  ['months?|mo', MONTH_SECONDS],
  ['weeks?|w', 7 * 86_400],
  ['days?|d', 86_400],
  ['hours?|hrs?|h', 3600],
  ['minutes?|mins?', 60],
  ['seconds?|secs?|s', 1],
] as const;

const PERIOD_UNIT = ignoreCase(PERIOD_UNITS.map(([names]) => names).join('|'));
const PERIOD_TERM = String.raw`(\d{1,9}(?:\.\d{1,2})?) ?(${PERIOD_UNIT}) ?`;

function sumPeriodSeconds(period: string): number {
  let seconds = 0;
  for (const [, amount, unit = ''] of period.matchAll(new RegExp(PERIOD_TERM, 'g')))
    seconds += Number(amount) * (PERIOD_UNITS.find(([names]) => new RegExp(`^(${names})$`, 'i').test(unit))?.[1] ?? 0);
  return Math.ceil(seconds);
}

/** A duration that may also have months and years, in seconds. */
export const Period = TextWithUnit.regex(new RegExp(`^(?=.*[1-9])(?:${PERIOD_TERM}){1,4}$`), {
  error: 'write a number and a unit, such as 30 minutes, 2 days, 6 months or 7 years',
})
  .transform(sumPeriodSeconds)
  .refine((seconds) => seconds <= 100 * YEAR_SECONDS, { error: 'write at most 100 years' });

/** For an option in seconds: a whole number, or a duration. Undefined for other text, and for more than `max`. */
export function parseSecondsOption(text: string, max: number): number | undefined {
  const seconds = /^\d+$/.test(text) ? Number(text) : SecondsOrZero.safeParse(text).data;
  return seconds !== undefined && seconds <= max ? seconds : undefined;
}

/** `Mb` is left out, because it means bits. */
const BYTE_UNIT = '([kKmMgG][iI]?B|[kmg]i?b)';

function parseBytes(text: string): number {
  const [, count = '', unit = ''] = /(\d+) ?([a-z]+)/.exec(text.toLowerCase()) ?? [];
  return Number(count) * (unit.includes('i') ? 1024 : 1000) ** ('kmgt'.indexOf(unit.charAt(0)) + 1);
}

/** A speed such as `50 MB/s`, converted to bytes per second. */
export const BytesPerSecond = TextWithUnit.regex(new RegExp(`^([1-9]\\d{0,5}) ?${BYTE_UNIT}\\/[sS]$`), {
  error: 'write a whole number and a unit, such as 50 MB/s or 20 MiB/s',
}).transform(parseBytes);

/** A size such as `100 GB`, converted to bytes. */
export const Bytes = TextWithUnit.regex(new RegExp(`^(0|[1-9]\\d{0,5}) ?(${BYTE_UNIT}|Ti?B)$`), {
  error: 'write a whole number and a unit, such as 100 GB or 2 TiB',
}).transform(parseBytes);

/** The URL of a service. A password in it is refused, because it would be in the config. */
export const ServiceUrl = z
  .url({ protocol: /^https?$/, error: 'write a web address, such as https://scan.example.com' })
  .refine((url) => !hasUserInfo(url), { error: 'this address has a user or password: remove it' });

const parsePostgresUrl = (url: string) => URL.parse(splitPostgresHosts(url).first);

/** A `postgres://` address without a password. It may have several hosts. */
const PlainPostgresUrl = z
  .string()
  .trim()
  .refine((url) => /^postgres(ql)?:$/.test(parsePostgresUrl(url)?.protocol ?? ''), {
    error: 'write postgres://user@host:port/database, or { env: NAME }',
  })
  .refine((url) => (parsePostgresUrl(url)?.password ?? '') === '', {
    error: 'this address has a password: take it out, and write `password: { env: NAME }` beside `url`',
  })
  .refine(
    (url) =>
      [...(parsePostgresUrl(url)?.searchParams.keys() ?? [])].every((name) => POSTGRES_URL_PARAMETERS.includes(name)),
    {
      error: `only the parameters ${POSTGRES_URL_PARAMETERS.join(', ')} are supported: remove the others`,
    },
  )
  .meta({ secret: true, pattern: '^postgres(ql)?:' });

export const PostgresUrl = z.union([PlainPostgresUrl, Secret]);
export type PostgresUrl = z.infer<typeof PostgresUrl>;

export const TimeZone = z.string().refine(isTimeZone, {
  error: 'write a name from the IANA time zone database, such as UTC or Europe/Zurich',
});

function hasUserInfo(url: string): boolean {
  const parsed = URL.parse(url);
  return parsed !== null && (parsed.username !== '' || parsed.password !== '');
}
