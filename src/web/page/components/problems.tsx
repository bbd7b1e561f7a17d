import { listProblemsOf, type Problem, type Symptom } from '#core/checks/problems.ts';
import { omitSubject } from '#core/text/subject.ts';
import { findCommand, toConsoleAction } from '../findings.ts';
import { formatTime } from '../format.ts';
import { linkTo, linkToNode } from '../route.ts';
import { isAllowed, state, useView } from '../store.ts';
import { STATE_LABELS } from '../verdict.ts';
import { ActionButton } from './buttons.tsx';
import { Loaded, Panel, Snippet } from './layout.tsx';
import { Badge, Sentence } from './text.tsx';

const LEVEL_NOTES = { page: 'alerts the person on call', notify: 'sends a notification' };

export function Problems({ problems, command }: { problems: readonly Problem[]; command: string | undefined }) {
  if (problems.length === 0) return null;
  return (
    <Panel title="Problems" command={command}>
      <ul class="problems">
        {problems.map((problem, n) => (
          <Cause key={`${problem.main.problem} ${problem.main.subject} ${n}`} problem={problem} />
        ))}
      </ul>
    </Panel>
  );
}

function Cause({ problem: { main, others, preventedChecks } }: { problem: Problem }) {
  const { level = 'show', subject, alarm, runbook } = main;
  const [, runbookName] = /([a-z-]+)\.md$/.exec(runbook ?? '') ?? [];
  return (
    <li>
      <Badge tone={main.state}>{STATE_LABELS[main.state]}</Badge>
      <div>
        <div class="problem-head">
          <Subject name={subject} />
          {alarm !== undefined && <code>{alarm}</code>}
          {level !== 'show' && <span class="muted">{LEVEL_NOTES[level]}</span>}
          {runbookName !== undefined && (
            <a href={linkTo('runbook', runbookName)} aria-label={`Runbook for ${alarm ?? runbookName}`}>
              Runbook
            </a>
          )}
        </div>
        <SymptomText symptom={main} />
        {preventedChecks.length > 0 && <div class="muted">Not checked: {preventedChecks.join(', ')}.</div>}
        {others.length > 0 && (
          <details>
            <summary>{others.length} more with this cause</summary>
            {others.map((symptom, n) => (
              <div key={`${symptom.subject} ${n}`}>
                <Subject name={symptom.subject} />
                <SymptomText symptom={symptom} />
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

/** Also offers the remedy's first command: as a button if this console can run it, or else to copy. */
function SymptomText({ symptom }: { symptom: Symptom }) {
  const { subject, message, remedy = '', waits } = symptom;
  const command = findCommand(symptom);
  const button = command && toConsoleAction(command.args);
  const hasButton = button !== undefined && isAllowed(button.action.kind);
  return (
    <>
      <Sentence text={omitSubject(message, subject)} />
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
      {hasButton ? <ActionButton {...button} /> : command && <Snippet text={command.text} />}
    </>
  );
}

interface SubjectProblemsProps {
  subjects: readonly string[];
  /** A kind of problem that the view already shows in its own way. */
  except?: string | undefined;
}

/** The Overview's problems that concern these nodes or members. */
export function SubjectProblems({ subjects, except }: SubjectProblemsProps) {
  return (
    <Loaded view={useView('overview')} isSecondary>
      {({ assessment, command }) => {
        const problems = listProblemsOf(assessment, subjects).filter(({ main }) => main.problem !== except);
        return problems.length === 0 ? null : <Problems problems={problems} command={command} />;
      }}
    </Loaded>
  );
}
