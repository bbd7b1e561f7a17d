import type { HealthFinding } from '../../../core/findings.ts';
import { formatTime } from '../format.ts';
import { linkTo, linkToNode } from '../route.ts';
import { state, useView } from '../store.ts';
import { Panel, Snippet } from './layout.tsx';
import { Badge, Sentence } from './text.tsx';

const SEVERITY_LABELS = { fail: 'Failure', warn: 'Warning', unknown: 'Unknown', ok: 'OK' };

export function Problems({ findings, command }: { findings: readonly HealthFinding[]; command: string | undefined }) {
  if (findings.length === 0) return null;
  return (
    <Panel title="Problems" command={command}>
      <ul class="problems">
        {findings.map((finding, n) => (
          <Problem key={`${finding.id} ${finding.subject} ${n}`} finding={finding} />
        ))}
      </ul>
    </Panel>
  );
}

/** A remedy may quote unsigned text from the vault. What would run anything else is not offered for copying. */
const isSingleCommand = (command: string): boolean => /^(?:[\w ./:=@,+~-]|'[ -&(-~]*')+$/.test(command);

function Problem({ finding }: { finding: HealthFinding }) {
  const { severity, level, subject, message, remedy = '', alarm, waits, runbook } = finding;
  const node = state.value.value?.nodes.find(({ name }) => name === subject);
  const [, runbookName] = /([a-z-]+)\.md$/.exec(runbook ?? '') ?? [];
  const commands = new Set(Array.from(remedy.matchAll(/`(ledgerhold [^`]+)`/g), ([, command = '']) => command));
  return (
    <li>
      {level === 'show' ? (
        <Badge tone={waits ? 'warn' : severity}>{waits ? 'Waiting' : SEVERITY_LABELS[severity]}</Badge>
      ) : (
        <Badge tone={level === 'page' ? 'fail' : 'warn'}>{level === 'page' ? 'Page' : 'Notify'}</Badge>
      )}
      <div>
        <div class="problem-head">
          <strong>{node === undefined ? subject : <a href={linkToNode(node)}>{subject}</a>}</strong>
          {alarm !== undefined && <code>{alarm}</code>}
          {runbookName !== undefined && (
            <a href={linkTo('runbook', runbookName)} aria-label={`Runbook for ${alarm ?? runbookName}`}>
              Runbook
            </a>
          )}
        </div>
        <Sentence text={message.startsWith(`${subject}: `) ? message.slice(subject.length + 2) : message} />
        {waits && (
          <div class="muted">
            No alarm before {formatTime(waits.until)}: waiting for {waits.for}.
          </div>
        )}
        {remedy !== '' && (
          <div class="muted">
            <Sentence text={remedy} />
          </div>
        )}
        {[...commands].filter(isSingleCommand).map((command) => (
          <Snippet key={command} text={command} />
        ))}
      </div>
    </li>
  );
}

/** The Overview's problems that concern these nodes or members. */
export function SubjectProblems({ subjects }: { subjects: readonly string[] }) {
  const { assessment, command } = useView('overview').value?.data ?? {};
  return (
    <Problems
      findings={assessment?.findings.filter(({ subject }) => subjects.includes(subject)) ?? []}
      command={command}
    />
  );
}
