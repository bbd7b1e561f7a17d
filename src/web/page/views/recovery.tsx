import { getStepLabel, getStepText } from '#core/sets/drill-step-labels.ts';
import type { NodeActivityJson, RestoreTestJson, ViewData } from '#features/console/contract.ts';
import { ActionButton } from '../components/buttons.tsx';
import { Empty, Loaded, NodePage, Notice, Panel, Snippet } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { Table } from '../components/table.tsx';
import { Badge, BasisLabel, capitalize, Note, Sentence, Signed, Text, TextNote, When } from '../components/text.tsx';
import { advanceAges, formatDuration, formatPercent, formatTime } from '../format.ts';
import { now, useView } from '../store.ts';
import { OpenRecovery } from './open-recovery.tsx';

export const RecoveryView = ({ nodes }: { nodes: readonly NodeActivityJson[] }) => (
  <NodePage title="Recovery" nodes={nodes} empty={<Empty title="Nothing to restore">The vault has no node yet.</Empty>}>
    {({ name }) => <NodeRecovery key={name} node={name} />}
  </NodePage>
);

function NodeRecovery({ node }: { node: string }) {
  return (
    <Loaded view={useView('recovery', { node })}>
      {({ open, tests, unreadable, restores, steps, testCommand, isTestable }) => (
        <>
          {unreadable.map((key) => (
            <Notice key={key} tone="fail" title={`The record ${key} cannot be read`}>
              {open !== null && key.startsWith('restores/') && (
                <p>The recovery may be further than shown, or finished. Check the node before you continue.</p>
              )}
            </Notice>
          ))}
          {open !== null && <OpenRecovery recovery={open} />}
          <SubjectProblems subjects={[node]} except={open === null ? undefined : 'RestoreUnfinished'} />
          {open === null && <NewRecovery node={node} steps={steps} />}
          <Panel
            title="Restore tests"
            command={testCommand}
            tools={isTestable && <ActionButton action={{ kind: 'restore-test', node }} label="Back up and test" />}
          >
            {tests.length === 0 ? (
              <Empty
                title={
                  unreadable.some((key) => key.startsWith('drills/'))
                    ? 'No readable restore test'
                    : 'No restore test yet'
                }
              >
                Only a test shows that the node comes back, and how long that takes.
              </Empty>
            ) : (
              <>
                <TimeChart tests={tests} />
                <Tests tests={tests} />
              </>
            )}
          </Panel>
          <Restores restores={restores} />
        </>
      )}
    </Loaded>
  );
}

const NewRecovery = ({ node, steps }: { node: string } & Pick<ViewData<'recovery'>, 'steps'>) => (
  <>
    <Panel title={`To restore ${node}`} tools={<Note>The console never restores. Run these in a terminal.</Note>}>
      <ol class="steps">
        {steps.map(({ text, command }) => (
          <li key={command}>
            {text}
            <Snippet text={command} />
          </li>
        ))}
      </ol>
    </Panel>
    <RecoverySteps node={node} />
  </>
);

function RecoverySteps({ node }: { node: string }) {
  const view = useView('steps', { node });
  const secondsSinceRead = (now.value - Date.parse(view.value?.readAt ?? '')) / 1000;
  return (
    <Loaded view={view} loadingText="Planning the recovery">
      {({ summary, steps, problem }) => (
        <Panel title="Steps of the recovery">
          <div class="padded">
            {[...summary, ...(problem === null ? [] : [problem])].map((text) => (
              <p key={text}>
                <Text text={advanceAges(text, secondsSinceRead)} />
              </p>
            ))}
          </div>
          {steps.length > 0 && (
            <ol class="steps">
              {steps.map(({ id, title, by }) => (
                <li key={id}>
                  <Text text={title} /> {by === 'person' && <strong>(you)</strong>}
                </li>
              ))}
            </ol>
          )}
        </Panel>
      )}
    </Loaded>
  );
}

function TestOutcome({ test: { outcome, signature } }: { test: RestoreTestJson }) {
  if (outcome === 'passed') return <Badge tone={signature === 'good' ? 'ok' : 'good'}>Passed</Badge>;
  return outcome === 'failed' ? <Badge tone="fail">Failed</Badge> : <Badge tone="unknown">Inconclusive</Badge>;
}

const formatRecoveryTime = ({ rtoMilliseconds }: RestoreTestJson): string =>
  rtoMilliseconds === 0 ? '–' : formatDuration(rtoMilliseconds / 1000);

function TimeChart({ tests }: { tests: readonly RestoreTestJson[] }) {
  const longest = Math.max(...tests.map(({ rtoMilliseconds }) => rtoMilliseconds));
  if (tests.length < 2 || longest === 0) return null;
  const label = `Time to restore; the longest was ${formatDuration(longest / 1000)}`;
  return (
    <div class="padded">
      <Note>{label}</Note>
      <div
        class={tests.length > 8 ? 'chart dense' : 'chart'}
        role="img"
        aria-label={`${label}. The table has each value.`}
      >
        {tests.toReversed().map((test) => (
          <div key={test.number} title={`${formatTime(test.endedAt)}: ${test.outcome}, ${formatRecoveryTime(test)}`}>
            <i class={test.outcome} style={{ height: formatPercent(test.rtoMilliseconds / longest) }} />
            <span>{test.endedAt.slice(5, 10)}</span>
          </div>
        ))}
      </div>
    </div>
  );
}

const Tests = ({ tests }: { tests: readonly RestoreTestJson[] }) => (
  <Table
    rows={tests}
    getKey={({ number }) => number}
    columns={[
      { title: 'Ended', cell: ({ endedAt }) => <When at={endedAt} /> },
      {
        title: 'Result',
        cell: (test) => <TestOutcome test={test} />,
        note: ({ signature }) => (
          <Signed signature={signature}>
            <BasisLabel kind={signature === 'good' ? 'verified' : 'recorded'} />
          </Signed>
        ),
      },
      { title: 'Backup', cell: ({ set }) => <Text text={set} /> },
      { title: 'Time to restore', cell: (test) => <strong>{formatRecoveryTime(test)}</strong> },
      { title: 'Steps', kind: 'wide', cell: (test) => <Steps test={test} /> },
    ]}
  />
);

function Steps({ test: { outcome, steps } }: { test: RestoreTestJson }) {
  const decisive = outcome === 'passed' ? undefined : steps.find((step) => step.outcome === outcome);
  return (
    <>
      {decisive !== undefined && <Sentence text={getStepText(decisive)} />}
      <details class="test-steps">
        <summary>{steps.length === 1 ? '1 step' : `${steps.length} steps`}</summary>
        {steps.map((step, n) => (
          <p key={n}>
            <Text text={getStepLabel(step.name)} />: {step.outcome}, {formatDuration(step.milliseconds / 1000)}
            <TextNote text={getStepText(step)} />
          </p>
        ))}
      </details>
    </>
  );
}

function Restores({ restores }: Pick<ViewData<'recovery'>, 'restores'>) {
  if (restores.length === 0) return null;
  return (
    <Panel title="Past restores" basis={<BasisLabel kind="recorded" />}>
      <Table
        rows={restores}
        getKey={({ at, text }) => at + text}
        columns={[
          { title: 'Time', cell: ({ at }) => <When at={at} /> },
          { title: 'Event', cell: ({ isUndone }) => (isUndone ? 'Undone' : 'Restored') },
          { title: 'Details', kind: 'wide', cell: ({ text }) => <Text text={capitalize(text)} /> },
        ]}
      />
    </Panel>
  );
}
