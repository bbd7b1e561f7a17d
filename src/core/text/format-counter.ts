/** Microseconds since 1970 (UTC) as ISO 8601 with six digits. Undefined outside the range of dates. */
export function formatIsoMicroseconds(microseconds: bigint): string | undefined {
  const fraction = ((microseconds % 1_000_000n) + 1_000_000n) % 1_000_000n;
  const date = new Date(Number((microseconds - fraction) / 1000n));
  if (Number.isNaN(date.getTime())) return undefined;
  return date.toISOString().replace(/\.\d{3}Z$/, `.${String(fraction).padStart(6, '0')}Z`);
}

/** A time is shown as a date, with all its digits. */
export const formatCounterValue = (value: string, unit: string): string =>
  unit === 'microseconds' ? (formatIsoMicroseconds(BigInt(value)) ?? value) : value;

/** Every counter in microseconds is the time at which a synchronizer has sequenced an event. */
export const formatCounterName = (name: string, unit: string): string =>
  unit === 'microseconds' ? 'sequencing time' : name;

/** `ledger-end 70`, or `sequencing time 2027-01-04T15:07:46.339664Z`. */
export const formatCounter = ({ name, value, unit }: Readonly<Record<'name' | 'value' | 'unit', string>>): string =>
  `${formatCounterName(name, unit)} ${formatCounterValue(value, unit)}`;
