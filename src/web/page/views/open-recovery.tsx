import type { ViewData } from '#features/console/contract.ts';
import { Fact, Facts, Panel, Snippet } from '../components/layout.tsx';
import { Ago, Badge, BasisLabel, Text, type Tone } from '../components/text.tsx';

type Recovery = NonNullable<ViewData<'recovery'>['open']>;
type Step = Recovery['steps'][number];
type Label = readonly [Tone, string];

const STATES: Readonly<Record<Recovery['state'], Label>> = {
  running: ['active', 'Running'],
  waiting: ['warn', 'Waiting'],
  stalled: ['fail', 'Stalled'],
};

const OUTCOMES: Readonly<Record<NonNullable<Step['outcome']>, Label>> = {
  ran: ['ok', 'Done'],
  seen: ['ok', 'Observed'],
  confirmed: ['unknown', 'Confirmed, not observed'],
  skipped: ['warn', 'Skipped'],
};

function describeNextAction({ state, needsConfirmation, steps }: Recovery): string {
  if (state === 'running') return 'Its command is running. If that has ended, continue with:';
  if (state === 'stalled') return 'Its command has recorded nothing for too long. If it has ended, continue with:';
  const step = steps.find(({ isOpen }) => isOpen)?.title;
  const cause = step === undefined ? 'It has stopped.' : `It waits for this step: ${step}.`;
  return `${cause} ${needsConfirmation ? 'No check can tell whether that is done. When it is, continue' : 'Continue'} with:`;
}

function StepState({ step, recovery }: { step: Step; recovery: Recovery }) {
  const label = step.outcome === null ? step.isOpen && STATES[recovery.state] : OUTCOMES[step.outcome];
  if (label === false) return null;
  const [tone, text] = label;
  return <Badge tone={tone === 'ok' && !recovery.isVerified ? 'good' : tone}>{text}</Badge>;
}

export function OpenRecovery({ recovery }: { recovery: Recovery }) {
  const { nodes, by, startedAt, updatedAt, state, isVerified, steps, command } = recovery;
  const [tone, label] = STATES[state];
  return (
    <Panel
      title={`Open recovery of ${nodes.join(', ')}`}
      basis={<BasisLabel kind={isVerified ? 'verified' : 'recorded'} />}
      tools={<Badge tone={tone}>{label}</Badge>}
    >
      <Facts>
        <Fact label="Started">
          <Ago at={startedAt} />
        </Fact>
        <Fact label="By">
          <Text text={by} />
        </Fact>
        <Fact label="Last progress">
          <Ago at={updatedAt} />
        </Fact>
      </Facts>
      <div class="padded">
        <p>
          <Text text={describeNextAction(recovery)} />
        </p>
        <Snippet text={command} />
      </div>
      <ol class="steps progress">
        {steps.map((step) => (
          <li key={step.id} aria-current={step.isOpen ? 'step' : undefined}>
            <Text text={step.title} /> <StepState step={step} recovery={recovery} />
          </li>
        ))}
      </ol>
    </Panel>
  );
}
