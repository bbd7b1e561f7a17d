import { useState } from 'preact/hooks';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { downloadChainFile } from '../api.ts';
import { ActionButton, Button, DownloadButton, SaveButton } from '../components/buttons.tsx';
import { FailedRuns } from '../components/failures.tsx';
import { Empty, Fact, Facts, Loaded, NodePage, Notice, Panel } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { RunPanel } from '../components/run.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Confirmed, Hash, Note, Sentence, Text, TextNote, When } from '../components/text.tsx';
import { handleSubmit, useEdits } from '../form.ts';
import { formatFrequency, formatNumber, formatNumberRange, formatTime } from '../format.ts';
import { isAllowed, isViewer, startAction, useView } from '../store.ts';
import { describeMissingScheduler } from '../verdict.ts';
import { BackUpButton } from './backups.tsx';
import { TrendPanel } from './trend.tsx';

type Chain = ViewData<'chain'>;
type Schedule = NonNullable<Chain['schedule']>;

export const ChainView = ({ nodes }: { nodes: readonly NodeActivityJson[] }) => (
  <NodePage
    title="Chain"
    nodes={nodes}
    empty={
      <Empty title="No chain">
        The blocks of an Ethereum network appear here once the config or the vault has one.
      </Empty>
    }
    tools={(node) => (
      <>
        {node.newest > 0 && <ActionButton action={{ kind: 'verify' }} label="Verify" />}
        <BackUpButton node={node} />
      </>
    )}
  >
    {(node) => <ChainDetails key={node.name} node={node} />}
  </NodePage>
);

function ChainDetails({ node }: { node: NodeActivityJson }) {
  const [backups, setBackups] = useState<number | undefined>(undefined);
  const view = useView('chain', { node: node.name, backups });
  return (
    <>
      <SubjectProblems subjects={[node.name]} />
      <RunPanel node={node} />
      <FailedRuns node={node} />
      <Loaded view={view}>
        {(chain) => (
          <>
            {chain.replaced.map(({ first, last, at, set }) => (
              <Notice key={set} tone="warn" title={`Final blocks ${first} to ${last} were replaced`}>
                <Sentence text={`This was found at ${formatTime(at)}. Backup ${set} has the earlier branch`} />
              </Notice>
            ))}
            <Coverage chain={chain} />
            <div class="columns">
              <SchedulePanel node={node} chain={chain} />
              <Validators chain={chain} />
            </div>
            <TrendPanel node={node} />
            <Files node={node.name} chain={chain} onMore={setBackups} />
          </>
        )}
      </Loaded>
    </>
  );
}

function Coverage({ chain }: { chain: Chain }) {
  const { head, sealedAt, backlog, files, commands } = chain;
  if (head === null || sealedAt === null) {
    return (
      <Panel title="Coverage" command={commands.backup}>
        <Empty title="No blocks are backed up yet">The first backup exports the chain from genesis.</Empty>
      </Panel>
    );
  }
  const ranges = files.filter(({ isCanonical }) => isCanonical).toReversed();
  const earlier = ranges[0]?.first ?? head.number + 1;
  const missing = Math.max(0, (backlog?.newest ?? 0) - head.number);
  const segment = (first: number, last: number, kind?: string) => (
    <i key={first} class={kind} style={{ flexGrow: String(last - first + 1) }} title={`Blocks ${first} to ${last}`} />
  );
  return (
    <Panel title="Coverage" basis={chain.read !== null && <Confirmed value={chain.read} />} command={commands.verify}>
      <Facts>
        <Fact label="Backed up">
          <span class="figure">Blocks 0 to {formatNumber(head.number)}</span>
        </Fact>
        <Fact label="Last backup">
          <When at={sealedAt} />
        </Fact>
        <Fact label="Newest block">
          <Hash value={head.hash} />
        </Fact>
        <Fact label="Left out by that backup">
          {missing === 0 ? 'Nothing' : <Badge tone="warn">{formatNumber(missing)} blocks</Badge>}
          <TextNote text={backlog?.causes.join('; ') ?? ''} />
        </Fact>
      </Facts>
      <div class="padded">
        <div
          class={ranges.length > 60 ? 'coverage dense' : 'coverage'}
          role="img"
          aria-label={`Blocks 0 to ${head.number}`}
        >
          {earlier > 0 && segment(0, earlier - 1)}
          {ranges.map(({ first, last }) => segment(first, last))}
          {missing > 0 && segment(head.number + 1, head.number + missing, 'missing')}
        </div>
        <div class="axis">
          <span>Genesis</span>
          <span>Block {formatNumber(head.number + missing)}</span>
        </div>
      </div>
    </Panel>
  );
}

function SchedulePanel({ node, chain: { schedule, commands } }: { node: NodeActivityJson; chain: Chain }) {
  if (schedule === null) {
    return (
      <Panel title="Schedule" basis={<BasisLabel kind="unknown" />} command={commands.schedule}>
        <Empty title="The vault has no schedule">It is in the config, which this console does not have.</Empty>
      </Panel>
    );
  }
  return (
    <Panel title="Schedule" basis={<BasisLabel kind="recorded" />} command={commands.schedule}>
      <Facts>
        <Fact label="Scheduled backups">
          <span class="figure">{schedule.enabled ? formatFrequency(schedule.timesADay) : 'Off'}</span>
        </Fact>
        {schedule.enabled && <NextRun node={node.name} />}
        <Fact label="Set by">
          <Text text={schedule.by ?? 'The config'} />
          <Note>{schedule.at !== null && <Ago at={schedule.at} />}</Note>
        </Fact>
      </Facts>
      {node.isConfigured && isAllowed('schedule') && <ScheduleForm node={node.name} schedule={schedule} />}
    </Panel>
  );
}

function NextRun({ node }: { node: string }) {
  const assessment = useView('overview').value?.data.assessment;
  const { nextRunAt, schedulerSeenAt } = assessment?.recovery.find((each) => each.node === node) ?? {};
  if (assessment === undefined) return null;
  return (
    <Fact label="Next run">
      {nextRunAt === undefined ? (
        <Badge tone="warn">{describeMissingScheduler(schedulerSeenAt)}</Badge>
      ) : (
        <When at={nextRunAt} />
      )}
    </Fact>
  );
}

const FREQUENCIES = [1, 2, 3, 4] as const;

function ScheduleForm({ node, schedule }: { node: string; schedule: Schedule }) {
  const { values, changes, edit, reset } = useEdits({ enabled: schedule.enabled, timesADay: schedule.timesADay });
  const { enabled, timesADay } = values;
  const isUnchanged = Object.keys(changes).length === 0;
  const save = () => {
    if (isUnchanged) return;
    void startAction({ kind: 'schedule', node, ...changes }, 'Save the schedule').then(
      (isStarted) => isStarted && reset(),
    );
  };
  return (
    <form class="padded fields" onSubmit={handleSubmit(save)}>
      <label class="choice">
        <input
          type="checkbox"
          checked={enabled}
          onChange={({ currentTarget }) => edit('enabled', currentTarget.checked)}
        />
        Enabled
      </label>
      <select
        aria-label="Frequency"
        value={timesADay}
        onChange={({ currentTarget }) => edit('timesADay', FREQUENCIES[currentTarget.selectedIndex] ?? timesADay)}
      >
        {FREQUENCIES.map((each) => (
          <option key={each} value={each}>
            {formatFrequency(each)}
          </option>
        ))}
      </select>
      <button type="submit" aria-disabled={isUnchanged}>
        Save
      </button>
    </form>
  );
}

const ANSWERS = {
  agrees: ['good', 'Agreed'],
  behind: ['warn', 'Behind'],
  silent: ['warn', 'Unreachable'],
  differs: ['fail', 'Has another block'],
  'another chain': ['fail', 'On another chain'],
} as const;

function Validators({ chain }: { chain: Chain }) {
  const { evidence, commands } = chain;
  if (evidence === null) {
    return (
      <Panel title="Validators" basis={<BasisLabel kind="unknown" />} command={commands.verify}>
        <Empty title="No answers yet">Each backup asks the validators which block they agree on.</Empty>
      </Panel>
    );
  }
  const { end, answers, rule } = evidence;
  return (
    <Panel
      title={`Validators on block ${formatNumber(end.number)}`}
      basis={<BasisLabel kind="recorded" />}
      tools={<Note>{rule} must agree</Note>}
      command={commands.verify}
    >
      <Table
        rows={answers}
        getKey={({ validator, number }) => `${validator} ${number}`}
        columns={[
          { title: 'Validator', cell: ({ validator }) => <Text text={validator} /> },
          {
            title: 'Answer',
            cell: ({ outcome }) => <Badge tone={ANSWERS[outcome][0]}>{ANSWERS[outcome][1]}</Badge>,
            note: ({ detail = '' }) => <Text text={detail} />,
          },
          { title: 'Block hash', cell: ({ hash }) => (hash === null ? '–' : <Hash value={hash} />) },
        ]}
      />
    </Panel>
  );
}

function Files({ node, chain, onMore }: { node: string; chain: Chain; onMore: (backups: number) => void }) {
  const { files, more, head, commands } = chain;
  const downloads = head !== null && (
    <>
      <DownloadButton view="history" query={{ node, format: 'json' }} label="Download history" />
      <DownloadButton view="history" query={{ node, format: 'kaleido' }} label="In Kaleido’s format" />
    </>
  );
  return (
    <Panel
      title="History"
      basis={head !== null && <BasisLabel kind="recorded" />}
      tools={downloads}
      command={commands.history}
    >
      {files.length === 0 ? (
        <Empty title="No files">
          {head === null ? 'Each backup adds its blocks here.' : 'The newest backups found no new blocks.'}
        </Empty>
      ) : (
        <Table
          rows={files}
          getKey={({ name }) => name}
          columns={[
            {
              title: 'Blocks',
              kind: 'wide',
              cell: ({ first, last, isCanonical }) => (
                <>
                  <strong>{formatNumberRange(first, last)}</strong>{' '}
                  {!isCanonical && <Badge tone="warn">Replaced by a reorganisation</Badge>}
                </>
              ),
              note: ({ name }) => <Text text={name} />,
            },
            { title: 'Exported', cell: ({ exportedAt }) => <When at={exportedAt} /> },
            { title: 'SHA-256', cell: ({ sha256 }) => <Hash value={sha256} /> },
            { title: 'Transactions', kind: 'number', cell: ({ transactions }) => formatNumber(transactions) },
            { title: 'Size', kind: 'number', cell: ({ bytes }) => formatBytes(bytes) },
            !isViewer() && {
              title: 'File',
              cell: ({ seq, name }) => (
                <SaveButton label="Download" subject={name} save={() => downloadChainFile(node, seq, name)} />
              ),
            },
          ]}
        />
      )}
      {more !== null && (
        <div class="padded">
          <Button label="Show older files" onClick={() => onMore(more)} />
        </div>
      )}
    </Panel>
  );
}
