import type { ComponentChildren } from 'preact';
import { Loaded, Page, Snippet } from '../components/layout.tsx';
import { Table } from '../components/table.tsx';
import { linkTo } from '../route.ts';
import { useView } from '../store.ts';

export function RunbookView({ name }: { name: string }) {
  const view = useView('runbook', { name });
  const [, title = name] = /^# (.*)/.exec(view.value?.data.markdown ?? '') ?? [];
  return (
    <Page title={`Runbook: ${title}`} above={<a href={linkTo('overview')}>Overview</a>}>
      <Loaded view={view}>
        {({ markdown }) => <article class="panel prose">{renderBlocks(markdown.replace(/^# .*/, ''))}</article>}
      </Loaded>
    </Page>
  );
}

/** A fenced command, a heading, a table, a list, or a paragraph. */
const BLOCK =
  /^```\w*\n([\s\S]*?)\n```$|^#+ (.*)|((?:^\|.*\n?)+)|((?:^(?:-|\d+\.) .*\n?(?:^ .*\n?|^\n(?= ))*)+)|((?:^(?!```|- |\d+\. |#).+\n?)+)/gm;

/** Renders the little Markdown that runbooks use. It builds elements, never HTML. */
function renderBlocks(markdown: string): ComponentChildren {
  return Array.from(markdown.matchAll(BLOCK), ([, command, heading, table, list, paragraph = ''], n) => {
    if (command !== undefined) return <Snippet key={n} text={command} />;
    if (heading !== undefined) return <h2 key={n}>{heading}</h2>;
    if (table !== undefined) return renderTable(table);
    if (list === undefined) return <p key={n}>{renderInline(paragraph)}</p>;
    const texts = list.split(/^(?:-|\d+\.) /m).slice(1);
    const items = texts.map((text) => <li key={text}>{renderBlocks(text.replace(/^ {2,3}/gm, ''))}</li>);
    if (list.startsWith('-')) return <ul key={n}>{items}</ul>;
    // An empty line divides a list, whose numbers go on.
    return (
      <ol key={n} start={Number.parseInt(list, 10)}>
        {items}
      </ol>
    );
  });
}

function renderTable(markdown: string): ComponentChildren {
  const [titles = [], , ...rows] = markdown
    .trim()
    .split('\n')
    .map((line) => line.split(/(?<!\\)\|/).slice(1, -1));
  return (
    <Table
      rows={rows}
      getKey={(row) => row.join()}
      columns={titles.map((title, n) => ({ title, kind: 'wide', cell: (row: string[]) => renderInline(row[n] ?? '') }))}
    />
  );
}

function renderInline(text: string): ComponentChildren {
  return text.split(/(`[^`]+`|\*\*.+?\*\*|\[[^\]]+\]\([^)]+\))/s).map((part, n) => {
    if (n % 2 === 0) return part;
    if (part.startsWith('`')) return <code key={n}>{part.slice(1, -1)}</code>;
    if (part.startsWith('*')) return <strong key={n}>{renderInline(part.slice(2, -2))}</strong>;
    const [, label = '', target = ''] = /^\[(.*)\]\((.*)\)$/s.exec(part) ?? [];
    const [, runbook] = /^([a-z-]+)\.md/.exec(target) ?? [];
    // Only runbooks are served. Any other page is named by its file.
    if (runbook === undefined) return [renderInline(label), ` (${target.replace(/^\.\./, 'docs')})`];
    return (
      <a key={n} href={linkTo('runbook', runbook)}>
        {renderInline(label)}
      </a>
    );
  });
}
