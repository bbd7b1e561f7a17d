import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Confirmation } from '#core/checks/findings.ts';
import type { SignatureJson } from '#features/console/contract.ts';
import { formatRelativeTime, formatTime } from '../format.ts';
import { now, state } from '../store.ts';
import { Icon } from './icon.tsx';

/** `ok` is green, and only for what was checked. What is merely recorded as in order is `good`. */
export type Tone = 'ok' | 'good' | 'warn' | 'fail' | 'unknown' | 'neutral' | 'info' | 'active';

const MAX_TEXT_LENGTH = 600;
const FOLDED_LENGTH = 200;

const EXACT_TIME = /\b(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)\.\d+Z/g;
const NAME_WITH_HYPHEN = /(?<![\w/-])([a-z][a-z\d]{0,23}(?:-[a-z\d]{1,23}){1,3}(?:\/\d+)?)(?![\w-])/;

/** `pattern` has one group, whose matches are not broken. */
const keepOnOneLine = (text: string, pattern: RegExp) =>
  text.split(pattern).map((part, n) =>
    n % 2 === 1 && part.length <= 32 ? (
      <span key={n} class="name">
        {part}
      </span>
    ) : (
      part
    ),
  );

/** Leaves out milliseconds, and keeps a name such as `validator-1/4` on one line. */
const formatProse = (text: string) => keepOnOneLine(text.replace(EXACT_TIME, '$1 $2 UTC'), NAME_WITH_HYPHEN);

const OPTION = /((?<=^| )--?[a-z][a-z-]{0,30}(?= |$))/;

/** A browser would break the line after any hyphen, also inside an option. */
export const Command = ({ text }: { text: string }) => <code>{keepOnOneLine(text, OPTION)}</code>;

/** Text from the vault or a server. What is between backticks is a command; a very long text is folded. */
export function Text({ text }: { text: string }) {
  const [isOpen, setOpen] = useState(false);
  const isLong = text.length > MAX_TEXT_LENGTH;
  const shown = isLong && !isOpen ? `${text.slice(0, FOLDED_LENGTH)}…` : text;
  return (
    <>
      {shown.split(/`([^`]+)`/).map((part, n) => (n % 2 === 1 ? <Command key={n} text={part} /> : formatProse(part)))}
      {isLong && (
        <button type="button" class="link" onClick={() => setOpen(!isOpen)}>
          {isOpen ? 'Show less' : 'Show all'}
        </button>
      )}
    </>
  );
}

/** Messages start in lower case. A first word that may be a name stays as it is. */
export function capitalize(text: string): string {
  const [first = ''] = text.split(' ', 1);
  const isName = !/^[a-z]+$/.test(first) || state.peek().value?.nodes.some(({ name }) => name === first) === true;
  return isName ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

const endWithPeriod = (text: string): string => (/[.!?]$/.test(text) ? text : `${text}.`);

export const Sentence = ({ text }: { text: string }) => (
  <p>
    <Text text={endWithPeriod(capitalize(text))} />
  </p>
);

export const Badge = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => (
  <span class={`status ${tone}`}>
    <Icon name={tone === 'good' ? 'recorded' : tone} />
    <span>{children}</span>
  </span>
);

export const Note = ({ children }: { children: ComponentChildren }) => <span class="note">{children}</span>;

export const TextNote = ({ text }: { text: string }) => (
  <Note>
    <Text text={text} />
  </Note>
);

export const Ago = ({ at }: { at: string }) => (
  <time dateTime={at} title={formatTime(at)}>
    {formatRelativeTime(at, now.value)}
  </time>
);

export const TimeNote = ({ label, at }: { label: string; at: string }) => (
  <Note>
    {label} <Ago at={at} />
  </Note>
);

/** A time, and below it how long ago that was. */
export const When = ({ at }: { at: string }) => (
  <>
    <time dateTime={at}>{formatTime(at)}</time>
    <Note>{formatRelativeTime(at, now.value)}</Note>
  </>
);

export const Hash = ({ value }: { value: string }) => (
  <code class="plain" title={value}>
    {value.slice(0, 12)}…
  </code>
);

const BASIS_LABELS = { verified: 'Verified', recorded: 'As stored, not verified', unknown: 'Unknown' };

const BASIS_MEANINGS = {
  verified: 'Checked here against a trusted key',
  recorded: 'As it was recorded; not checked here',
  unknown: 'Could not be determined',
};

/** Says how far a figure can be trusted. With `at`, also when it was verified, and with which key. */
export function BasisLabel({ kind, at }: { kind: keyof typeof BASIS_MEANINGS; at?: string | undefined }) {
  const [key, ...others] = state.value.value?.keys ?? [];
  const keys = others.length > 0 ? `${others.length + 1} keys` : `key ${key?.slice(0, 8)}`;
  return (
    <span class={`basis basis-${kind}`} title={BASIS_MEANINGS[kind]}>
      <Icon name={kind} />
      <span>
        {BASIS_LABELS[kind]}
        {kind === 'verified' && at !== undefined && (
          <>
            {' '}
            <Ago at={at} />
            {key !== undefined && `, ${keys}`}
          </>
        )}
      </span>
    </span>
  );
}

const CONFIRMATION_TONES = { good: 'ok', stale: 'warn', bad: 'fail', never: 'unknown' } as const;

/** One thing that was read, restored or decrypted, as the checks have judged it. */
export const Confirmed = ({ value: { state: judged, text } }: { value: Confirmation }) => (
  <Badge tone={CONFIRMATION_TONES[judged]}>
    <Text text={capitalize(text)} />
  </Badge>
);

const SIGNATURE_FAULTS: Readonly<Partial<Record<NonNullable<SignatureJson>, readonly [Tone, string]>>> = {
  wrong: ['fail', 'Wrong signature'],
  missing: ['fail', 'Signature missing'],
  untrusted: ['warn', 'Unknown signer'],
};

/** Shows a signature's fault in place of the claim that depends on it. */
export function Signed({ signature, children }: { signature: SignatureJson; children: ComponentChildren }) {
  const fault = signature === null ? undefined : SIGNATURE_FAULTS[signature];
  return fault === undefined ? children : <Badge tone={fault[0]}>{fault[1]}</Badge>;
}
