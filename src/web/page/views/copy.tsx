import { useState } from 'preact/hooks';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { ViewData } from '#features/console/contract.ts';
import { ActionButton, ConfirmButton, DownloadButton } from '../components/buttons.tsx';
import { Empty, Fact, Facts, Loaded, Notice, Page, Panel, Snippet } from '../components/layout.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Note, Sentence, Text, When } from '../components/text.tsx';
import { handleSubmit, useEdits } from '../form.ts';
import { formatNumber, formatNumberRange } from '../format.ts';
import { isAllowed, startAction, state, useView } from '../store.ts';
import { formatDestination, formatTotals, MemberBacklog, MemberState, StandingNotice } from './members.tsx';

type Copy = ViewData<'copy'>;
type OwnStatus = NonNullable<Copy['status']>;

type Standing = NonNullable<Copy['standing']>;

export function CopyView() {
  return (
    <Page title="My copy">
      <Loaded view={useView('copy')}>{(copy) => <CopyDetails copy={copy} />}</Loaded>
    </Page>
  );
}

function CopyDetails({ copy }: { copy: Copy }) {
  const { status, standing, next, isOnAws } = copy;
  if (status === null || standing === null || status.destination === null) {
    return (
      <>
        {next !== null && (
          <Notice tone="info" title={next.text}>
            {next.command !== null && <Snippet text={next.command} />}
          </Notice>
        )}
        {status?.mayReturn !== false && <Bucket copy={copy} />}
      </>
    );
  }

  // Only the operator can register any other destination, or let a suspended or removed member register.
  const mayRegister = isOnAws && standing.phase !== 'suspended' && status.mayReturn !== false;
  return (
    <>
      <StandingNotice member={status.member} standing={standing} nextCommand={next?.command ?? null} />
      <Deliveries status={status} standing={standing} copy={copy} />
      <Verification copy={copy} />
      {standing.phase !== 'left' && <Files />}
      {mayRegister && <Bucket copy={copy} />}
    </>
  );
}

function Deliveries({ status, standing, copy }: { status: OwnStatus; standing: Standing; copy: Copy }) {
  const { destination, check, checkWanted, totals, lastReceiptAt, environmentBackupTarget } = status;
  const isBucket = destination?.kind !== 'folder';
  const mayReturn = standing.phase !== 'suspended' && copy.isOnAws;
  const tools = status.state !== 'left' && (
    <>
      <ActionButton action={{ kind: 'check-copy' }} label={isBucket ? 'Check bucket' : 'Check folder'} />
      {environmentBackupTarget ? (
        <ActionButton action={{ kind: 'pause-copy' }} label="Pause deliveries" />
      ) : (
        <ActionButton action={{ kind: 'resume-copy' }} label="Start deliveries" isPrimary />
      )}
      {isAllowed('leave') && (
        <ConfirmButton
          label="Leave"
          question="Leave the network?"
          onConfirm={() => void startAction({ kind: 'leave' }, 'Leave')}
        >
          <p>
            You keep your files, and receive no more.{' '}
            {mayReturn ? 'You can register again.' : 'Only the operator can let you return.'}
          </p>
        </ConfirmButton>
      )}
    </>
  );
  const checkResult = check?.faults.length === 0 ? 'Passed' : <Badge tone="fail">Failed</Badge>;
  return (
    <Panel title="Deliveries" basis={<BasisLabel kind="recorded" />} tools={tools} command={copy.commands.status}>
      <Facts>
        <Fact label="State">
          <MemberState standing={standing} />
        </Fact>
        <Fact label={isBucket ? 'Bucket' : 'Folder'}>
          <Text text={formatDestination(destination)} />
        </Fact>
        <Fact label="Last check">
          {checkWanted || check === null ? <Badge tone="active">Waiting</Badge> : checkResult}
          <Note>{check !== null && <Ago at={check.at} />}</Note>
        </Fact>
        <Fact label="Backlog">
          <MemberBacklog {...status} standing={standing} />
        </Fact>
        <Fact label="Delivered">
          {formatTotals(totals)}
          <Note>{lastReceiptAt !== null && <Ago at={lastReceiptAt} />}</Note>
        </Fact>
      </Facts>
    </Panel>
  );
}

const VERIFICATION_TONES = { proven: 'ok', violated: 'fail', unknown: 'unknown' } as const;

function VerificationBasis({ verification }: Pick<Copy, 'verification'>) {
  if (verification?.status === 'violated') return <Badge tone="fail">Failed verification</Badge>;
  return <BasisLabel kind={verification?.status === 'proven' ? 'verified' : 'unknown'} at={verification?.at} />;
}

function Verification({ copy: { verification, commands, isOnAws } }: { copy: Copy }) {
  const hasKey = (state.value.value?.keys.length ?? 0) > 0;
  return (
    <Panel
      title="Verification"
      basis={<VerificationBasis verification={verification} />}
      tools={isOnAws && <ActionButton action={{ kind: 'verify-copy' }} label="Verify my copy" />}
      command={commands.verify}
    >
      <div class="padded">
        {verification !== null && <Badge tone={VERIFICATION_TONES[verification.status]}>{verification.message}</Badge>}
        {verification?.details.map((text) => (
          <Sentence key={text} text={text} />
        ))}
        <p class="muted">
          Everything else on this page is the operator’s word. Verifying reads every file of your copy, and checks it
          against the operator’s public key.{' '}
          {!hasKey && <Text text="Give that key with `--public-key`. Do not take it from the copy." />}
        </p>
      </div>
    </Panel>
  );
}

function Files() {
  return (
    <Loaded view={useView('files')}>
      {({ files, total, command }) => (
        <Panel
          title="Files"
          basis={<BasisLabel kind="recorded" />}
          tools={
            total > files.length && (
              <Note>
                The newest {files.length} of {formatNumber(total)}
              </Note>
            )
          }
          command={command}
        >
          {files.length === 0 ? (
            <Empty title="No files yet">No block of the chains that you receive is backed up.</Empty>
          ) : (
            <Table
              rows={files}
              getKey={({ key }) => key}
              columns={[
                {
                  title: 'Blocks',
                  kind: 'wide',
                  cell: ({ firstBlock, lastBlock }) => <strong>{formatNumberRange(firstBlock, lastBlock)}</strong>,
                  note: ({ key }) => <Text text={key} />,
                },
                { title: 'Sealed', cell: ({ sealedAt }) => <When at={sealedAt} /> },
                {
                  title: 'Delivery',
                  cell: ({ delivered }) => (delivered ? 'Delivered' : <span class="muted">Not yet</span>),
                },
                { title: 'Size', kind: 'number', cell: ({ size }) => formatBytes(size) },
              ]}
            />
          )}
        </Panel>
      )}
    </Loaded>
  );
}

const TEMPLATES = {
  cloudformation: 'CloudFormation',
  terraform: 'Terraform',
  cdk: 'AWS CDK',
  json: 'Bucket policy only',
};

function Bucket({ copy: { status, commands } }: { copy: Copy }) {
  const registered = status?.destination?.kind === 'bucket' ? status.destination : undefined;
  const [kind, setKind] = useState('cloudformation');
  const { values, edit, reset } = useEdits({
    bucket: registered?.bucket ?? '',
    region: registered?.region ?? '',
    kmsKey: registered?.kmsKey ?? '',
    again: false,
  });
  const { bucket, region, kmsKey, again } = values;
  const register = handleSubmit(() => {
    const destination = { bucket, region, kmsKey: kmsKey || undefined, again };
    void startAction({ kind: 'register-copy', destination }, 'Register the bucket').then(
      (isStarted) => isStarted && reset(),
    );
  });
  return (
    <Panel title={registered === undefined ? 'Set up your bucket' : 'Change your bucket'} command={commands.register}>
      <form onSubmit={register}>
        <ol class="steps">
          <li>
            Create a bucket in your own account. The template lets the operator add files, and nothing else.
            <div class="fields">
              <label>
                Bucket name
                <input
                  value={bucket}
                  onInput={({ currentTarget }) => edit('bucket', currentTarget.value.trim())}
                  required
                />
              </label>
              <label>
                Template for
                <select value={kind} onChange={({ currentTarget }) => setKind(currentTarget.value)}>
                  {Object.entries(TEMPLATES).map(([value, label]) => (
                    <option key={value} value={value}>
                      {label}
                    </option>
                  ))}
                </select>
              </label>
              <DownloadButton view="template" query={{ kind, bucket: bucket || undefined }} label="Download template" />
            </div>
          </li>
          <li>
            Register it. It is checked before the first delivery.
            {isAllowed('register-copy') ? (
              <div class="fields">
                <label>
                  Region
                  <input
                    value={region}
                    onInput={({ currentTarget }) => edit('region', currentTarget.value.trim())}
                    placeholder="eu-central-1"
                    required
                  />
                </label>
                <label>
                  KMS key ARN, if it has one
                  <input value={kmsKey} onInput={({ currentTarget }) => edit('kmsKey', currentTarget.value.trim())} />
                </label>
                {registered !== undefined && (
                  <label class="choice">
                    <input
                      type="checkbox"
                      checked={again}
                      onChange={({ currentTarget }) => edit('again', currentTarget.checked)}
                    />{' '}
                    Deliver everything again
                  </label>
                )}
                <button type="submit" class={registered === undefined ? 'primary' : undefined}>
                  Register
                </button>
              </div>
            ) : (
              <p class="muted">
                <Text text="Use the command below, or start the console with `--allow-actions`." />
              </p>
            )}
          </li>
        </ol>
      </form>
    </Panel>
  );
}
