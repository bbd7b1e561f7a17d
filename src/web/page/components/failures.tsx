import { formatCount } from '#core/text/format-count.ts';
import type { NodeActivityJson, ViewData } from '#features/console/contract.ts';
import { abbreviate, formatTime } from '../format.ts';
import { useView } from '../store.ts';
import { Loaded, Notice, Panel } from './layout.tsx';
import { RunSteps } from './run.tsx';
import { Ago, BasisLabel, Note, Sentence } from './text.tsx';

/** The failed runs among a node's newest. One that no backup has followed is shown open. */
export const FailedRuns = ({ node }: { node: NodeActivityJson }) => (
  <Loaded view={useView('failures', { node: node.name })} isSecondary>
    {(runs) => (runs.length === 0 ? null : <RunList node={node} runs={runs} />)}
  </Loaded>
);

function RunList({ node, runs }: { node: NodeActivityJson; runs: ViewData<'failures'> }) {
  return (
    <Panel title={formatCount(runs.length, 'failed run')} basis={<BasisLabel kind="recorded" />}>
      {runs.map((run, n) => (
        <details key={run.slot} class="failure" open={n === 0 && run.isUnresolved}>
          <summary>
            {formatTime(run.failedAt)}, <Ago at={run.failedAt} />: {abbreviate(run.error.message)}
          </summary>
          <div class="padded">
            <Notice tone="fail" title="The backup failed">
              <Sentence text={run.error.message} />
              {run.error.remedy !== undefined && <Sentence text={run.error.remedy} />}
              <Note>Error code: {run.error.name}</Note>
              {run.execution !== null && <Note>Execution on AWS: {run.execution}</Note>}
            </Notice>
          </div>
          <RunSteps run={run} isChain={node.isChain} state="failed" />
        </details>
      ))}
    </Panel>
  );
}
