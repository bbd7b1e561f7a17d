import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useErrorBoundary } from 'preact/hooks';
import type { ConsoleStateJson } from '#features/console/contract.ts';
import { signedOut, signOut, toUrl } from './api.ts';
import { Icon, type IconName } from './components/icon.tsx';
import { Jobs } from './components/jobs.tsx';
import { Empty, Loading, Notice, Page, ProblemNotice } from './components/layout.tsx';
import { capitalize, Sentence } from './components/text.tsx';
import { linkTo, route } from './route.ts';
import { isOutOfTouch, prefetchView, refresh, showFailure, state } from './store.ts';
import { BackupView } from './views/backup.tsx';
import { BackupsView } from './views/backups.tsx';
import { ChainView } from './views/chain.tsx';
import { CopyView } from './views/copy.tsx';
import { MembersView } from './views/members.tsx';
import { OverviewView } from './views/overview.tsx';
import { RecoveryView } from './views/recovery.tsx';
import { ReportView } from './views/report.tsx';
import { RunbookView } from './views/runbook.tsx';

type Menu = readonly (readonly [path: IconName, label: string])[];

const OPERATOR_MENU: Menu = [
  ['overview', 'Overview'],
  ['backups', 'Backups'],
  ['chain', 'Chain'],
  ['members', 'Members'],
  ['recovery', 'Recovery'],
  ['report', 'Report'],
];
const MEMBER_MENU: Menu = [['copy', 'My copy']];

/** Leaves out the views that have no content. Members receive only chains. */
function selectMenu({ member, nodes }: ConsoleStateJson): Menu {
  if (member !== null) return MEMBER_MENU;
  const hasChain = nodes.some(({ isChain }) => isChain);
  const hasContent: Partial<Record<IconName, boolean>> = {
    backups: nodes.some(({ isChain }) => !isChain),
    chain: hasChain,
    members: hasChain,
  };
  // Without nodes the vault is empty or unreadable, and each view says so.
  return OPERATOR_MENU.filter(([path]) => nodes.length === 0 || (hasContent[path] ?? true));
}

const FAULT_TITLES = {
  empty: 'The vault is empty',
  damaged: 'The vault is damaged',
  newer: 'The vault was written by a newer version',
  unreachable: 'The vault is unreachable',
};

const THEME_KEY = 'ledgerhold.theme';
const theme = signal(localStorage.getItem(THEME_KEY));
theme.subscribe((value) => {
  if (value !== null) document.documentElement.dataset['theme'] = value;
});

function toggleTheme(): void {
  const current = theme.value ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
  theme.value = current === 'dark' ? 'light' : 'dark';
  localStorage.setItem(THEME_KEY, theme.value);
}

export function App() {
  const { value, problem } = state.value;
  if (signedOut.value !== undefined) {
    return (
      <Gate title="Sign in">
        <Sentence text={signedOut.value.message} />
        <Sentence text={signedOut.value.remedy} />
        {signedOut.value.name === 'SignInRequired' && (
          <a class="button primary" href={toUrl(`auth/login?view=${encodeURIComponent(route.value.join('/'))}`)}>
            Sign in
          </a>
        )}
      </Gate>
    );
  }
  if (value !== undefined) return <Shell current={value} />;
  return <Gate title="Console">{problem === undefined ? <Loading /> : <ProblemNotice problem={problem} />}</Gate>;
}

const Brand = () => (
  <span class="brand">
    <img src={toUrl('icon.svg')} alt="" width="22" height="22" />
    Ledgerhold
  </span>
);

const Gate = ({ title, children }: { title: string; children: ComponentChildren }) => (
  <main class="gate">
    <Brand />
    <h1>{title}</h1>
    {children}
  </main>
);

function Shell({ current }: { current: ConsoleStateJson }) {
  const { member, network, location, actions, fault, person } = current;
  const { problem } = state.value;
  const menu = selectMenu(current);
  const [view = menu[0]?.[0]] = route.value;
  useEffect(() => void prefetchViews(current), []);
  return (
    <div class="shell">
      <header class="sidebar">
        <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
          Skip to content
        </button>
        <Brand />
        <div class="scope">
          <strong>{member ?? network ?? 'Unknown network'}</strong>
          <span title={location}>{location}</span>
        </div>
        <nav aria-label="Views">
          {menu.map(([path, label]) => (
            <a key={path} href={linkTo(path)} aria-current={path === view ? 'page' : undefined}>
              <Icon name={path} />
              {label}
            </a>
          ))}
        </nav>
        <div class="tools">
          {person !== null && <strong title={person.name}>{person.name}</strong>}
          <span>
            {person === null ? (actions.length === 0 ? 'Read-only' : 'Actions allowed') : capitalize(person.role)}
          </span>
          <Tool icon="refresh" label="Read again" onClick={() => void refresh()} />
          <Tool icon="theme" label="Switch between light and dark" onClick={toggleTheme} />
          <Tool
            icon="exit"
            label="Sign out"
            onClick={() => void signOut().catch((error) => showFailure('Sign out', error))}
          />
        </div>
      </header>
      <main tabIndex={-1}>
        {problem !== undefined && <ProblemNotice problem={problem} />}
        {fault !== null && (
          <Notice tone={fault.kind === 'empty' ? 'warn' : 'fail'} title={FAULT_TITLES[fault.kind]}>
            <Sentence text={fault.message} />
            <Sentence text={fault.remedy} />
          </Notice>
        )}
        <div class={isOutOfTouch.value ? 'stale' : fault === null ? undefined : 'doubtful'}>
          <CurrentView key={view} current={current} />
        </div>
        <Jobs />
      </main>
    </div>
  );
}

const Tool = ({ icon, label, onClick }: { icon: IconName; label: string; onClick: () => void }) => (
  <button type="button" class="icon-button" aria-label={label} title={label} onClick={onClick}>
    <Icon name={icon} />
  </button>
);

/** Loads the other views after the first, one by one, so that each opens at once. */
async function prefetchViews({ member, nodes }: ConsoleStateJson): Promise<void> {
  if (member !== null) return;
  const withBackups = nodes.find(({ isChain }) => !isChain);
  const chain = nodes.find(({ isChain }) => isChain);
  await prefetchView('overview');
  if (withBackups !== undefined) await prefetchView('backups', { node: withBackups.name });
  if (chain !== undefined) await prefetchView('chain', { node: chain.name });
  if (chain !== undefined) await prefetchView('members');
  if (nodes[0] !== undefined) await prefetchView('recovery', { node: nodes[0].name });
}

function CurrentView({ current }: { current: ConsoleStateJson }) {
  const [error] = useErrorBoundary() as [unknown, unknown];
  const [view, name, number] = route.value;
  const { nodes, member } = current;
  if (error !== undefined) {
    const message = error instanceof Error ? error.message : 'unknown error';
    return (
      <Page title="This view cannot be shown">
        <ProblemNotice problem={{ name: 'PageFailed', message, remedy: 'This is a bug. Please report it.' }} />
      </Page>
    );
  }
  if (view === 'runbook' && name !== undefined) return <RunbookView name={name} />;
  if (member !== null) return <CopyView />;
  switch (view) {
    case undefined:
    case 'overview':
      return <OverviewView current={current} />;
    case 'backups':
      if (name !== undefined && number !== undefined) return <BackupView node={name} seq={number} />;
      return <BackupsView nodes={nodes.filter(({ isChain }) => !isChain)} />;
    case 'chain':
      return <ChainView nodes={nodes.filter(({ isChain }) => isChain)} />;
    case 'members':
      return <MembersView />;
    case 'recovery':
      return <RecoveryView nodes={nodes} />;
    case 'report':
      return <ReportView />;
    default:
      return (
        <Page title="Not found">
          <Empty title="There is no such view">Choose one from the menu.</Empty>
        </Page>
      );
  }
}
