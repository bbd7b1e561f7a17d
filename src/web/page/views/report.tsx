import { useState } from 'preact/hooks';
import { sortWorstFirst } from '../../../core/reports/order.ts';
import type { ViewData } from '../../../features/console/contract.ts';
import { type Query, saveFile } from '../api.ts';
import { Button } from '../components/buttons.tsx';
import { Icon } from '../components/icon.tsx';
import { Empty, Loaded, Page, Panel, Snippet } from '../components/layout.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Hash, Note, Sentence, Text } from '../components/text.tsx';
import { handleSubmit } from '../form.ts';
import { formatTime } from '../format.ts';
import { useView } from '../store.ts';

type Control = ViewData<'report'>['report']['controls'][number];

const RESULTS = {
  met: ['ok', 'Met', 'Every requirement was met'],
  'not-met': ['fail', 'Not met', 'Not every requirement was met'],
  unknown: ['unknown', 'Unknown', 'It is not known whether every requirement was met'],
  'not-applicable': ['neutral', 'Not applicable', ''],
} as const;

export function ReportView() {
  const [period, setPeriod] = useState<Query>({});
  const view = useView('report', period, { isPolled: false });
  const form = (
    <form class="fields" onSubmit={handleSubmit(setPeriod)}>
      <label class="choice">
        From <input type="date" name="from" />
      </label>
      <label class="choice">
        To <input type="date" name="to" />
      </label>
      <button type="submit">Show</button>
    </form>
  );
  return (
    <Page title="Report" tools={form}>
      <Loaded view={view} isStatic loadingText="Verifying the period’s manifests">
        {({ report, html, command }) => (
          <>
            <div class={`summary ${RESULTS[report.result][0]}`}>
              <Icon name={RESULTS[report.result][0]} />
              <div>
                <strong>{RESULTS[report.result][2]}</strong>
                <p>
                  {formatTime(report.from)} to {formatTime(report.to)} · made <Ago at={report.createdAt} />
                </p>
              </div>
              <Button label="Download, unsigned" icon="download" onClick={() => saveFile(html)} />
            </div>
            {sortWorstFirst(report.controls).map((control) => (
              <ControlPanel key={control.id} control={control} />
            ))}
            <Panel title="For an auditor">
              <div class="padded">
                <p>This command writes the report and its JSON. With the config, it also signs them.</p>
                <Snippet text={command} />
                <strong>What the report cannot show</strong>
                <ul>
                  {report.limits.map((limit) => (
                    <li key={limit}>
                      <Text text={limit} />
                    </li>
                  ))}
                </ul>
              </div>
            </Panel>
          </>
        )}
      </Loaded>
    </Page>
  );
}

const Result = ({ result }: Pick<Control, 'result'>) => <Badge tone={RESULTS[result][0]}>{RESULTS[result][1]}</Badge>;

const ControlPanel = ({ control: { title, criterion, result, rows } }: { control: Control }) => (
  <Panel title={title} basis={<Result result={result} />}>
    <p class="lead">{criterion}</p>
    {rows.length === 0 ? (
      <Empty title="Nothing to assess" />
    ) : (
      <div class="report">
        <Table
          rows={sortWorstFirst(rows)}
          getKey={({ subject, text }) => subject + text}
          columns={[
            { title: 'Subject', cell: ({ subject }) => <strong>{subject}</strong> },
            {
              title: 'Result',
              cell: (row) => <Result result={row.result} />,
              note: (row) => row.result !== 'not-applicable' && <BasisLabel kind={row.basis} />,
            },
            {
              title: 'Finding',
              kind: 'wide',
              cell: ({ text, details }) => (
                <>
                  <Sentence text={text} />
                  {details.map((detail) => (
                    // A detail may quote a user, as for a hold, so nothing in it is shown as a command.
                    <Note key={detail}>{detail}</Note>
                  ))}
                </>
              ),
            },
            {
              title: 'Evidence',
              kind: 'wide',
              cell: ({ evidence }) =>
                evidence.map(({ key, sha256 }) => (
                  <Note key={key}>
                    {key} <Hash value={sha256} />
                  </Note>
                )),
            },
          ]}
        />
      </div>
    )}
  </Panel>
);
