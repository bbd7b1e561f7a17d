import { saveFile } from '../api.ts';
import { Button } from '../components/buttons.tsx';
import { Loaded, Page, Panel } from '../components/layout.tsx';
import { ReportDocument } from '../components/report-document.tsx';
import { type Fields, handleSubmit } from '../form.ts';
import { linkTo, route } from '../route.ts';
import { useView } from '../store.ts';

/** Stands in the address for a date that is not given. */
const NO_DATE = '-';

/** This page runs no checks, so it would not learn of a lost file. `serve` checks as often. */
const MAX_AGE_MS = 300_000;

function showPeriod({ from = NO_DATE, to = NO_DATE }: Fields): void {
  location.assign(linkTo('report', from, to));
}

export function ReportView() {
  const [from, to] = route.value.slice(1).map((date) => (date === NO_DATE ? undefined : date));
  const view = useView('report', { from, to }, MAX_AGE_MS);
  const html = view.value?.data.html;
  const tools = (
    <>
      <form key={`${from} ${to}`} class="fields" onSubmit={handleSubmit(showPeriod)}>
        <label class="choice">
          From <input type="date" name="from" defaultValue={from ?? ''} />
        </label>
        <label class="choice">
          To <input type="date" name="to" defaultValue={to ?? ''} />
        </label>
        <button type="submit">Show</button>
      </form>
      {html !== undefined && <Button label="Print" onClick={() => print()} />}
      {html !== undefined && <Button label="Download, unsigned" icon="download" onClick={() => saveFile(html)} />}
    </>
  );

  return (
    <Page title="Report" tools={tools}>
      <Loaded view={view} loadingText="Verifying the period’s manifests">
        {(data) => (
          <>
            <ReportDocument html={data.html.text} />
            <Panel title="For an auditor" command={data.command}>
              <p class="padded">This command writes the report and its JSON. With the config, it also signs them.</p>
            </Panel>
          </>
        )}
      </Loaded>
    </Page>
  );
}
