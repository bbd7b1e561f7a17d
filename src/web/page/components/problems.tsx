import { type Finding, findCommand, groupByCause, toConsoleAction } from '../findings.ts';
import { formatTime } from '../format.ts';
import { linkTo, linkToNode } from '../route.ts';
import { isAllowed, state, useView } from '../store.ts';
import { ActionButton } from './buttons.tsx';
import { Panel, Snippet } from './layout.tsx';
import { Badge, Sentence } from './text.tsx';

const SEVERITY_LABELS = { fail: 'Failure', warn: 'Warning', unknown: 'Unknown', ok: 'OK' };

export function Problems({ findings, command }: { findings: readonly Finding[]; command: string | undefined }) {
  if (findings.length === 0) return null;
  return (
    <Panel title="Problems" command={command}>
      <ul class="problems">
        {groupByCause(findings).map(([first, ...others], n) => (
          <Cause key={`${first.id} ${first.subject} ${n}`} first={first} others={others} />
        ))}
      </ul>
    </Panel>
  );
}

function Cause({ first, others }: { first: Finding; others: readonly Finding[] }) {
  const { severity, level, subject, alarm, waits, runbook } = first;
  const [, runbookName] = /([a-z-]+)\.md$/.exec(runbook ?? '') ?? [];
  return (
    <li>
      {level === 'show' ? (
        <Badge tone={waits ? 'warn' : severity}>{waits ? 'Waiting' : SEVERITY_LABELS[severity]}</Badge>
      ) : (
        <Badge tone={level === 'page' ? 'fail' : 'warn'}>{level === 'page' ? 'Page' : 'Notify'}</Badge>
      )}
      <div>
        <div class="problem-head">
          <Subject name={subject} />
          {alarm !== undefined && <code>{alarm}</code>}
          {runbookName !== undefined && (
            <a href={linkTo('runbook', runbookName)} aria-label={`Runbook for ${alarm ?? runbookName}`}>
              Runbook
            </a>
          )}
        </div>
        <Problem finding={first} />
        {others.length > 0 && (
          <details>
            <summary>{others.length} more with this cause</summary>
            {others.map((finding, n) => (
              <div key={`${finding.subject} ${n}`}>
                <Subject name={finding.subject} />
                <Problem finding={finding} />
              </div>
            ))}
          </details>
        )}
      </div>
    </li>
  );
}

function Subject({ name }: { name: string }) {
  const node = state.value.value?.nodes.find((each) => each.name === name);
  return <strong>{node === undefined ? name : <a href={linkToNode(node)}>{name}</a>}</strong>;
}

/** Offers the remedy's first command: as a button if this console can run it, or else to copy. */
function Problem({ finding }: { finding: Finding }) {
  const { subject, message, remedy = '', waits } = finding;
  const command = findCommand(finding);
  const button = command && toConsoleAction(command.args);
  const hasButton = button !== undefined && isAllowed(button.action.kind);
  const advice = remedy
    .replace(`\`${command?.text}\``, hasButton ? 'the action below' : 'the command below')
    .replace(/^Run the \w+ below\.\s*/, '');
  return (
    <>
      <Sentence text={message.startsWith(`${subject}: `) ? message.slice(subject.length + 2) : message} />
      {waits && (
        <div class="muted">
          No alarm before {formatTime(waits.until)}: waiting for {waits.for}.
        </div>
      )}
      {advice !== '' && (
        <div class="muted">
          <Sentence text={advice} />
        </div>
      )}
      {hasButton ? <ActionButton {...button} /> : command && <Snippet text={command.text} />}
    </>
  );
}

/** The Overview's problems that concern these nodes or members. */
export function SubjectProblems({ subjects }: { subjects: readonly string[] }) {
  const { assessment, command } = useView('overview').value?.data ?? {};
  const findings = assessment?.findings.filter(({ subject }) => subjects.includes(subject)) ?? [];
  return <Problems findings={findings} command={command} />;
}
