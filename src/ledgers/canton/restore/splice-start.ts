import type { Step } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { ConditionFailed } from '#features/restore/shared/run-errors.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { getBackupInstallation } from '#protocols/canton/installation.ts';

interface StartCheck {
  /** Refuses before the stop. Empty unless an option is wrong. */
  readonly steps: Step[];
  /** What could not be compared. */
  readonly facts: string[];
}

/** An option of `start.sh` that must fit the restored databases. `value` is undefined if it must be left out. */
interface NeededOption {
  readonly letter: string;
  readonly value: string | undefined;
  readonly why: string;
}

/** Splice's `start.sh` remembers nothing, so a wrong option shows only when the restored node fails to start. */
export function checkStartOptions(node: RecoveredNode): StartCheck {
  const { start = '', scripts } = node.deployment.compose ?? {};
  const script = scripts?.start;
  if (script === undefined) return { steps: [], facts: [] };

  const takesOption = (letter: string) =>
    new RegExp(String.raw`getopts\s+\S*${letter}:|Usage:.*-${letter} <`).test(script);
  const needed = listNeededOptions(node, start, script).filter(({ letter }) => takesOption(letter));

  const facts: string[] = [];
  const wrong: NeededOption[] = [];
  for (const option of needed) {
    const given = parseOption(start, option.letter);
    if (given === option.value) continue;

    const mayBeInVariable = given === undefined ? UNNAMED_VARIABLE.test(start) : /[$`]/.test(given);
    if (mayBeInVariable)
      facts.push(`Not checked: start ${node.name} ${describeOption(option)}, because ${option.why}.`);
    else wrong.push(option);
  }
  return { facts, steps: wrong.length === 0 ? [] : [buildRefusal(node, wrong)] };
}

/** A variable that is not the value of an option, and so may hold options itself. */
const UNNAMED_VARIABLE = /(?<!\s-[scCtonqmpPiuST])\s"?[$`]/;

/** As `getopts` reads it: the last one counts, and it may follow flags, as in `-wm4`. */
function parseOption(start: string, letter: string): string | undefined {
  const pattern = new RegExp(String.raw`\s-[abgklwBEGM]*${letter}\s*(["']?)([^\s"';&|]*)`, 'g');
  return [...start.matchAll(pattern)].at(-1)?.[2] || undefined;
}

function listNeededOptions({ parts, prepared, sets }: RecoveredNode, start: string, script: string): NeededOption[] {
  const needed: NeededOption[] = [];

  const source = prepared?.databases.get(parts.find(({ role }) => role === 'participant')?.component ?? '');
  const database = source === undefined ? '' : parseConnection(source).database;
  const usualName = /^participant(?:-(\d+))?$/.exec(database);
  const migrationId = usualName?.[1];
  // Only a script that sets this variable can do without a migration id.
  const isNamedByScript = migrationId !== undefined || (usualName !== null && script.includes('PARTICIPANT_DB_NAME'));
  if (isNamedByScript && !start.includes('PARTICIPANT_DB_NAME='))
    needed.push({ letter: 'm', value: migrationId, why: `the participant is restored into the database ${database}` });

  const { partyHint } = getBackupInstallation(sets[0]?.manifest.facts ?? {});
  if (partyHint !== undefined)
    needed.push({ letter: 'p', value: partyHint, why: 'the app refuses another party hint than that of its backup' });
  return needed;
}

const describeOption = ({ letter, value }: NeededOption): string =>
  value === undefined ? `without -${letter}` : `with -${letter} ${value}`;

function buildRefusal({ name }: RecoveredNode, wrong: readonly NeededOption[]): Step {
  const id = `start-options-${name}`;
  const title = `\`start\` fits the restored databases of ${name}`;
  const remedy = `Write \`start\` of the \`deployment\` ${wrong.map(describeOption).join(' and ')}, and run this again. If your script sets that itself, add --skip ${id}.`;
  const detail = wrong.map((option) => `it must run ${describeOption(option)}: ${option.why}`).join('; ');
  return {
    id,
    title: `Check that ${title}`,
    action: () => Promise.reject(new ConditionFailed({ title, remedy }, detail)),
    isSkippable: true,
  };
}
