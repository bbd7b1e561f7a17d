import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatAge } from '#core/time/format-seconds.ts';
import type { ViewData } from '#features/console/contract.ts';
import { ActionButton } from '../components/buttons.tsx';
import { Empty, Loaded, Notice, Page, Panel, Snippet } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { Meter } from '../components/run.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Note, Sentence, Text, TimeNote, type Tone } from '../components/text.tsx';
import { formatDuration, formatNumber } from '../format.ts';
import { isAllowed, now, useView } from '../store.ts';
import { AddMemberButton } from './add-member.tsx';
import { MemberActions } from './member-actions.tsx';

type Member = ViewData<'members'>['members'][number];

export function MembersView() {
  const view = useView('members');
  const hasMembers = (view.value?.data.members.length ?? 0) > 0;
  return (
    <Page
      title="Members"
      tools={
        <>
          {view.value !== undefined && <AddMemberButton candidates={view.value.data.candidates} />}
          {hasMembers && <ActionButton action={{ kind: 'deliver' }} label="Deliver now" isPrimary />}
        </>
      }
    >
      <Loaded view={view}>
        {({ members, unreadable, warnings, command }) => (
          <>
            {unreadable.map(({ member, problem }) => (
              <Notice key={member} tone="fail" title={`The records of ${member} cannot be read`}>
                <Sentence text={problem.message} />
                <Sentence text={problem.remedy} />
              </Notice>
            ))}
            {warnings.map((warning) => (
              <Notice key={warning} tone="warn" title={warning} />
            ))}
            <SubjectProblems
              subjects={members.filter((each) => each.standing.next === null).map(({ member }) => member)}
            />
            {members.map((member) => (
              <StandingNotice key={member.member} {...member} />
            ))}
            <Panel
              title={formatCount(members.length, 'member')}
              basis={<BasisLabel kind="recorded" />}
              command={command}
            >
              {members.length === 0 ? (
                <Empty title="No members yet">A member receives the chain’s files in its own bucket or folder.</Empty>
              ) : (
                <MemberTable members={members} />
              )}
            </Panel>
          </>
        )}
      </Loaded>
    </Page>
  );
}

const MemberTable = ({ members }: { members: readonly Member[] }) => (
  <Table
    rows={members}
    getKey={({ member }) => member}
    columns={[
      {
        title: 'Member',
        kind: 'wide',
        cell: ({ member }) => <strong>{member}</strong>,
        note: ({ destination }) => <Text text={formatDestination(destination)} />,
      },
      {
        title: 'State',
        cell: (member) => (
          <>
            <MemberState standing={member.standing} />
            {member.check === null ? <Note>never checked</Note> : <TimeNote label="checked" at={member.check.at} />}
            <details class="note">
              <summary>
                changed <Ago at={member.at} />
              </summary>
              by {member.by}
            </details>
          </>
        ),
      },
      { title: 'Backlog', cell: (member) => <MemberBacklog {...member} /> },
      {
        title: 'Delivered',
        kind: 'wide',
        cell: ({ totals, lastReceiptAt, receiptsCommand }) => (
          <>
            {formatTotals(totals)}
            {lastReceiptAt !== null && (
              <details class="note">
                <summary>
                  last receipt <Ago at={lastReceiptAt} />
                </summary>
                <Snippet text={receiptsCommand} />
              </details>
            )}
          </>
        ),
      },
      isAllowed('check') && { title: 'Actions', kind: 'wide', cell: (member) => <MemberActions member={member} /> },
    ]}
  />
);

export const formatTotals = ({ files, bytes }: Member['totals']): string =>
  `${formatCount(files, 'file')}, ${formatBytes(bytes)}`;

export function formatDestination(destination: Member['destination']): string {
  if (destination === null) return 'No destination yet';
  if (destination.kind === 'store') return destination.address;
  return destination.kind === 'folder' ? destination.path : `s3://${destination.bucket}, ${destination.region}`;
}

type Standing = Member['standing'];

const PHASES: Readonly<Record<Standing['phase'], readonly [Tone, string]>> = {
  unregistered: ['unknown', 'Not ready'],
  invited: ['unknown', 'Invited'],
  checking: ['unknown', 'Not checked yet'],
  'check-failed': ['fail', 'Check failed'],
  paused: ['neutral', 'Paused'],
  active: ['good', 'Active'],
  failing: ['warn', 'Failing'],
  stopped: ['fail', 'Suspended'],
  repaired: ['warn', 'Suspended, check passed'],
  suspended: ['warn', 'Suspended'],
  disabled: ['neutral', 'Disabled in the config'],
  left: ['neutral', 'Left'],
};

export const MemberState = ({ standing: { phase } }: { standing: Standing }) => (
  <Badge tone={PHASES[phase][0]}>{PHASES[phase][1]}</Badge>
);

const COPIES = {
  complete: 'All delivered',
  'manifests-only': 'Only the manifests delivered, no blocks',
  unconfirmed: 'Not confirmed',
  'nothing-due': 'Nothing to deliver',
};

export function MemberBacklog(member: Pick<Member, 'standing' | 'behind' | 'progress' | 'estimateSeconds'>) {
  const { standing, behind, progress, estimateSeconds } = member;
  if (standing.phase === 'left') return <>–</>;

  const blocks = behind.reduce((sum, chain) => sum + chain.blocks, 0);
  const [since] = behind.flatMap(({ behindSince }) => behindSince ?? []).toSorted();
  const lacking =
    blocks === 0 ? 'Records are missing' : `${formatNumber(blocks)} ${blocks === 1 ? 'block' : 'blocks'} behind`;
  const hasMeter = progress !== null && (standing.copy === 'behind' || standing.copy === 'complete');
  return (
    <>
      {standing.copy === 'behind' ? lacking : COPIES[standing.copy]}
      {hasMeter && <Meter fraction={progress} label={`${Math.floor(progress * 100)} % delivered`} />}
      {standing.seenCompleteAt !== null && <TimeNote label="seen complete" at={standing.seenCompleteAt} />}
      {since !== undefined && (
        <Note>
          oldest from <Ago at={since} />
          {estimateSeconds !== null && `, about ${formatDuration(estimateSeconds)} left`}
        </Note>
      )}
      <NextDelivery standing={standing} />
    </>
  );
}

function NextDelivery({ standing: { phase, nextDeliveryAt } }: { standing: Standing }) {
  if (nextDeliveryAt === null) return null;
  const subject = phase === 'failing' ? 'Next try' : 'Next delivery';
  const seconds = (Date.parse(nextDeliveryAt) - now.value) / 1000;
  return <Note>{seconds > 0 ? `${subject} within ${formatAge(Math.ceil(seconds))}` : `${subject} is due`}</Note>;
}

interface NoticeProps {
  member: string;
  standing: Standing;
  nextCommand: string | null;
}

/** A member's open faults, and its next step. */
export function StandingNotice({ member, standing, nextCommand }: NoticeProps) {
  const { phase, summary, faults, needsAttention, next } = standing;
  if (next === null && faults.length === 0) return null;

  const calmTone = needsAttention ? 'warn' : 'info';
  const tone = faults.length > 0 && phase !== 'failing' ? 'fail' : calmTone;
  return (
    <Notice tone={tone} title={`${member} ${summary}`}>
      {faults.map(({ name, message, remedy }) => (
        <div key={name}>
          <Sentence text={message} />
          {name !== 'SUSPENDED' && <Sentence text={remedy} />}
          {name !== 'SUSPENDED' && <Note>Error code: {name}</Note>}
        </div>
      ))}
      {next !== null && <Sentence text={next.text} />}
      {nextCommand !== null && <Snippet text={nextCommand} />}
    </Notice>
  );
}
