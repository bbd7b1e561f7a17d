import type { ComponentChildren } from 'preact';
import { useEffect, useId, useState } from 'preact/hooks';
import type { NodeActivityJson, ProblemJson } from '#features/console/contract.ts';
import { linkTo, route } from '../route.ts';
import { isOutOfTouch, state, type View } from '../store.ts';
import { Icon } from './icon.tsx';
import { Ago, Command, capitalize, Sentence, Text, type Tone } from './text.tsx';

interface WithChildren {
  children?: ComponentChildren;
}

export function Page({ title, above, tools, children }: WithChildren & PageProps) {
  useEffect(() => {
    document.title = `${title} · Ledgerhold`;
  }, [title]);
  return (
    <div class="stack">
      <div class="page-head">
        <div>
          {above}
          <h1>{title}</h1>
        </div>
        <div class="buttons">{tools}</div>
      </div>
      {children}
    </div>
  );
}

interface PageProps {
  title: string;
  above?: ComponentChildren;
  tools?: ComponentChildren;
}

interface PanelProps extends WithChildren {
  title: string;
  /** How far the panel's figures can be trusted. */
  basis?: ComponentChildren;
  tools?: ComponentChildren;
  /** The command that shows or does the same. */
  command?: string | undefined;
}

export function Panel({ title, basis, tools, command, children }: PanelProps) {
  const id = useId();
  return (
    <section class="panel" aria-labelledby={id}>
      <div class="panel-head">
        <h2 id={id}>{title}</h2>
        {basis}
        <div class="buttons">{tools}</div>
      </div>
      <div class="panel-body">{children}</div>
      {command !== undefined && <Snippet text={command} />}
    </section>
  );
}

export function Snippet({ text }: { text: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), 2000);
  };
  return (
    <div class="command">
      <Command text={text} />
      <button
        type="button"
        class="icon-button"
        aria-label={isCopied ? 'Copied' : 'Copy the command'}
        title="Copy the command"
        onClick={() => void copy()}
      >
        <Icon name={isCopied ? 'good' : 'copy'} />
      </button>
    </div>
  );
}

export const Notice = ({ tone, title, children }: WithChildren & { tone: Tone; title: string }) => (
  <div class={`notice ${tone}`} role={tone === 'fail' ? 'alert' : undefined}>
    <Icon name={tone} />
    <div>
      <strong>
        <Text text={title} />
      </strong>
      {children}
    </div>
  </div>
);

export const ProblemNotice = ({ problem }: { problem: ProblemJson }) => (
  <Notice tone="fail" title={capitalize(problem.message)}>
    <Sentence text={problem.remedy} />
  </Notice>
);

export const Empty = ({ title, children }: WithChildren & { title: string }) => (
  <div class="empty">
    <strong>{title}</strong>
    <p>{children}</p>
  </div>
);

export const Loading = ({ text = 'Loading' }: { text?: string }) => (
  <div class="loading" role="status">
    <span class="note">{text}…</span>
    <i />
    <i />
    <i />
  </div>
);

interface LoadedProps<Data> {
  view: View<Data>;
  /** For an addition to a view: it takes no space while it loads, and gives no age of its own. */
  isSecondary?: boolean;
  loadingText?: string;
  children: (data: Data) => ComponentChildren;
}

/** Shows a view's data and its age, or that it is loading or has failed. Data that could not be renewed stays, in grey. */
export function Loaded<Data>({ view, isSecondary = false, loadingText = 'Loading', children }: LoadedProps<Data>) {
  const { value, problem, isStale } = view;
  const notice = explainProblem(problem);
  if (value === undefined) {
    if (isSecondary || notice !== null) return notice;
    return problem === undefined && !isOutOfTouch.value ? <Loading text={loadingText} /> : <Unreadable />;
  }

  const content = children(value.data);
  if (isSecondary && content === null) return notice;
  return (
    <>
      {notice}
      {isStale && !isSecondary && (
        <p class="note">
          Stale: this was read <Ago at={value.readAt} />, and may no longer be true.
        </p>
      )}
      <div class={isStale ? 'stack stale' : 'stack'}>{content}</div>
      {!isStale && !isSecondary && (
        <p class="note age">
          Read <Ago at={value.readAt} />
        </p>
      )}
    </>
  );
}

/** Null if there is no problem, or the shell already says why nothing can be read. */
function explainProblem(problem: ProblemJson | undefined) {
  if (problem === undefined || isOutOfTouch.value) return null;
  return problem.message === state.value.value?.fault?.message ? null : <ProblemNotice problem={problem} />;
}

const Unreadable = () => (
  <div class="panel">
    <Empty title="Nothing is known">This view fills in as soon as it can be read.</Empty>
  </div>
);

export const Facts = ({ children }: WithChildren) => <dl class="facts">{children}</dl>;

export const Fact = ({ label, children }: WithChildren & { label: string }) => (
  <div>
    <dt>{label}</dt>
    <dd>{children}</dd>
  </div>
);

interface NodePageProps {
  title: string;
  nodes: readonly NodeActivityJson[];
  /** Shown if there is no node. */
  empty: ComponentChildren;
  tools?: (node: NodeActivityJson) => ComponentChildren;
  children: (node: NodeActivityJson) => ComponentChildren;
}

/** A view of the node that the address names, or of the first one. */
export function NodePage({ title, nodes, empty, tools, children }: NodePageProps) {
  const [view = '', name] = route.value;
  const node = name === undefined ? nodes[0] : nodes.find((each) => each.name === name);
  const missing = nodes.length === 0 ? empty : <Empty title="There is no such node">Choose one above.</Empty>;
  const fallback = isOutOfTouch.value ? <Unreadable /> : <div class="panel">{missing}</div>;
  return (
    <Page title={title} tools={node && tools?.(node)}>
      {nodes.length > 0 && <NodeChoice view={view} names={nodes.map((each) => each.name)} current={node?.name} />}
      {node === undefined ? fallback : children(node)}
    </Page>
  );
}

/** More tabs would fill several lines, or hide the current one on a phone. */
const MAX_TABS = 8;

function NodeChoice({ view, names, current }: { view: string; names: readonly string[]; current: string | undefined }) {
  if (names.length > MAX_TABS) {
    return (
      <label class="choice">
        Node
        <select
          value={current ?? ''}
          onChange={({ currentTarget }) => location.assign(linkTo(view, currentTarget.value))}
        >
          {names.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
    );
  }

  return (
    <nav class="tabs" aria-label="Nodes">
      {names.map((name) => (
        <a key={name} href={linkTo(view, name)} aria-current={name === current ? 'true' : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}
