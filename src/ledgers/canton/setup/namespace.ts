import * as z from 'zod';
import { getErrorMessage } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { type DiscoveryContext, NodeNotFound } from '#features/setup/discover/discovery.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { createKubectl, type Kubectl } from '#io/volumes/kubectl.ts';
import type { Installation } from '#protocols/canton/installation.ts';
import { ServiceUrl } from '#protocols/schema/values.ts';
import { IN_DATABASE } from './validator.ts';

/** The Secret that the operator creates for the chart. */
export const OWN_SECRET = 'ledgerhold';

const Labels = z.record(z.string(), z.string()).default({});
const Metadata = z.object({ name: z.string(), labels: Labels });
const Variable = z.object({
  name: z.string(),
  value: z.string().optional(),
  valueFrom: z.object({ secretKeyRef: z.object({ name: z.string(), key: z.string() }).optional() }).optional(),
});
/** A variable of a pod. */
export type Variable = z.infer<typeof Variable>;

const Deployment = z
  .object({
    metadata: Metadata,
    spec: z.object({
      template: z.object({
        metadata: z.object({ labels: Labels }),
        spec: z.object({
          containers: z.array(z.object({ image: z.string().optional(), env: z.array(Variable).default([]) })),
        }),
      }),
    }),
  })
  .transform(({ metadata, spec: { template } }) => ({
    name: metadata.name,
    labels: template.metadata.labels,
    migration: metadata.labels['migration'],
    image: template.spec.containers[0]?.image,
    env: new Map(template.spec.containers.flatMap(({ env }) => env.map((each) => [each.name, each] as const))),
  }));
type Deployment = z.infer<typeof Deployment>;

const Service = z.object({ metadata: Metadata, spec: z.object({ selector: Labels }) });
type Service = z.infer<typeof Service>;

const Secret = z.object({ data: Labels }).optional();

interface Namespace {
  readonly name: string;
  readonly kubectl: Kubectl;
  readonly services: readonly Service[];
  /** Collects the variables that the config names. */
  readonly env: Variable[];
}

export interface NamespaceRequest {
  readonly namespace: string;
  /** The validator app's Deployment, if there are several. */
  readonly node?: string | undefined;
  readonly tokenUrl?: string | undefined;
}

const PARTICIPANT_ADDRESS = 'SPLICE_APP_VALIDATOR_PARTICIPANT_ADDRESS';
const BY_HAND = 'Write the config by hand: see deploy/helm/values-splice.yaml.';

/**
 * Describes the validator that Splice's charts have installed, as a pod beside it reaches it. Only reads. Databases are
 * dumped, which works with any server, also one whose volumes an operator owns. `env` names Secrets, never their values.
 */
export async function discoverNamespace(ctx: DiscoveryContext, request: NamespaceRequest) {
  const kubectl = createKubectl(request, ctx.childEnv, ctx.signal);
  const { items: deployments } = await kubectl.runJson(
    ['get', 'deployments'],
    z.object({ items: z.array(Deployment) }),
  );
  const { items: services } = await kubectl.runJson(['get', 'services'], z.object({ items: z.array(Service) }));
  const namespace: Namespace = { name: request.namespace, kubectl, services, env: [] };
  const apps = deployments.filter(({ env }) => env.has(PARTICIPANT_ADDRESS));
  const app = chooseApp(apps, request);
  // After a migration, the namespace may still have the earlier participant.
  const address = app.env.get(PARTICIPANT_ADDRESS)?.value ?? '';
  const participant = deployments.find((each) => isServedBy(each, findService(namespace, address)));
  if (participant === undefined)
    throw new NodeNotFound(
      `the participant of ${app.name}, ${address}, is no Deployment in ${namespace.name}`,
      BY_HAND,
    );
  const node = {
    name: apps.length > 1 ? app.name : 'validator-1',
    protocol: 'splice',
    every: '4 hours',
    deployment: { kubernetes: { namespace: namespace.name, deployments: [participant.name, app.name] } },
    identities: await describeIdentities(ctx, namespace, app, request.tokenUrl),
    components: {
      'validator-app': { postgres: await describeDatabase(namespace, app, 'APP') },
      participant: { postgres: await describeDatabase(namespace, participant, 'PARTICIPANT') },
    },
  };
  return {
    node,
    env: namespace.env,
    installation: describeInstallation(app, node.components.participant.postgres.url),
  };
}

function describeInstallation({ env, image = '', migration }: Deployment, participantUrl: string): Installation {
  return {
    partyHint: env.get('SPLICE_APP_VALIDATOR_PARTY_HINT')?.value,
    nodeIdentifier: env.get('SPLICE_APP_VALIDATOR_PARTICIPANT_IDENTIFIER')?.value,
    // Newer charts have the migration id only in the name of the participant's database.
    migrationId: migration ?? /\/participant[_-](\d+)$/.exec(participantUrl)?.[1],
    version: /:v?(\d+\.\d+\.\d+[\w.-]*)(?:@|$)/.exec(image)?.[1],
  };
}

function chooseApp(apps: readonly Deployment[], { namespace, node }: NamespaceRequest): Deployment {
  if (apps.length === 0)
    throw new NodeNotFound(
      `the namespace ${namespace} has no validator from Splice’s charts`,
      `Check its name, and \`kubectl config current-context\`. For another kind of node: ${BY_HAND}`,
    );
  const app = apps.find(({ name }) => apps.length === 1 || name === node);
  if (app === undefined)
    throw new NodeNotFound(
      `the namespace ${namespace} has several validators`,
      `Name one with --node: ${apps.map(({ name }) => name).join(', ')}.`,
    );
  if (app.env.get('SPLICE_APP_VALIDATOR_SV_VALIDATOR')?.value !== 'true') return app;
  throw new NodeNotFound(
    `${app.name} is part of a super validator, which has more databases than a validator`,
    'Start from its example: `ledgerhold init --protocol splice-sv`.',
  );
}

/** Undefined for a host outside the namespace. */
function findService({ name, services }: Namespace, host: string): Service | undefined {
  const [service, namespace = name, domain = 'svc'] = host.split('.');
  return services.find(({ metadata }) => metadata.name === service && namespace === name && domain === 'svc');
}

function isServedBy({ labels }: Deployment, service: Service | undefined): boolean {
  const selector = Object.entries(service?.spec.selector ?? {});
  return selector.length > 0 && selector.every(([key, value]) => labels[key] === value);
}

/** Gives our pod the secret of a node's variable. One that is in no Secret must be put into ours. */
function shareSecret({ env }: Namespace, name: string, source: Variable | undefined): { env: string } {
  env.push({ name, valueFrom: { secretKeyRef: source?.valueFrom?.secretKeyRef ?? { name: OWN_SECRET, key: name } } });
  return { env: name };
}

const readSecret = ({ kubectl }: Namespace, name: string) =>
  kubectl.runJson(['get', 'secret', name, '--ignore-not-found'], Secret);

/** A setting in the HOCON text of a variable, without its quotes. */
const findSetting = (variable: Variable | undefined, key: string): string | undefined =>
  new RegExp(`^\\s*${key}\\s*=\\s*"?([^"\\s]+)`, 'm').exec(variable?.value ?? '')?.[1];

async function describeDatabase(namespace: Namespace, { name, env }: Deployment, prefix: string) {
  const storage = env.get('ADDITIONAL_CONFIG_PERSISTENCE');
  // Older charts give the participant a variable for each setting.
  const read = (key: string, suffix: string) =>
    findSetting(storage, key) ?? env.get(`CANTON_PARTICIPANT_POSTGRES_${suffix}`)?.value;
  const host = read('serverName', 'SERVER');
  const database = read('databaseName', 'DB');
  if (host === undefined || database === undefined)
    throw new NodeNotFound(`the variables of ${name} do not name its database`, BY_HAND);
  // A dump needs CloudNativePG's primary itself, also where the node goes through a pooler.
  const cluster = findService(namespace, host)?.metadata.labels['cnpg.io/cluster'];
  const server = cluster === undefined ? `${host}:${read('portNumber', 'PORT') ?? 5432}` : `${cluster}-rw:5432`;
  const password =
    findSetting(storage, 'password')?.replace(/^\$\{\??|\}$/g, '') ?? 'CANTON_PARTICIPANT_POSTGRES_PASSWORD';
  const postgres = {
    url: `postgres://${encodeURIComponent(read('user', 'USER') ?? 'cnadmin')}@${server}/${encodeURIComponent(database)}`,
    password: shareSecret(namespace, `${prefix}_PASSWORD`, env.get(password)),
  };
  // There, the owner of a database may not create another, which a restore must.
  const secretKeyRef = { name: `${cluster}-superuser`, key: 'password' };
  if (cluster === undefined || (await readSecret(namespace, secretKeyRef.name)) === undefined) return postgres;
  const superuser = `${prefix}_SUPERUSER`;
  namespace.env.push(
    { name: `${superuser}_PASSWORD`, valueFrom: { secretKeyRef } },
    { name: superuser, value: `postgres://postgres:$(${superuser}_PASSWORD)@${server}/postgres` },
  );
  return { ...postgres, superuser: { env: superuser } };
}

async function describeIdentities(ctx: DiscoveryContext, namespace: Namespace, app: Deployment, tokenUrl?: string) {
  const host = namespace.services.find((each) => isServedBy(app, each))?.metadata.name ?? app.name;
  const url = `http://${host}:5003/api/validator`;
  const getLogin = (suffix: string) => app.env.get(`SPLICE_APP_VALIDATOR_LEDGER_API_AUTH_${suffix}`);
  const readLogin = async (suffix: string) => {
    const { value, valueFrom: { secretKeyRef } = {} } = getLogin(suffix) ?? {};
    const encoded = secretKeyRef && (await readSecret(namespace, secretKeyRef.name))?.data[secretKeyRef.key];
    return value ?? (encoded && Buffer.from(encoded, 'base64').toString().trim());
  };
  const unsafeAudience = findSetting(app.env.get('ADDITIONAL_CONFIG_DISABLE_AUTH'), 'audience');
  if (unsafeAudience !== undefined)
    return { url, auth: { unsafe: { user: await readLogin('USER_NAME'), audience: unsafeAudience } } };
  const clientId = await readLogin('CLIENT_ID');
  if (!clientId) {
    const message = `${app.name} has no OAuth 2 client, so its keys are backed up only inside the participant’s database. See docs/protocols/splice.md.`;
    ctx.report({ type: 'warning', message });
    return IN_DATABASE;
  }
  const audience = app.env.get('SPLICE_APP_VALIDATOR_AUTH_AUDIENCE')?.value;
  // The scope belongs to the Ledger API, so it fits only if the validator's API has the same audience.
  const isSameAudience = ((await readLogin('AUDIENCE')) || audience) === audience;
  const auth = {
    tokenUrl: tokenUrl ?? (await fetchTokenUrl(ctx, (await readLogin('URL')) ?? '')),
    clientId,
    clientSecret: shareSecret(namespace, 'CLIENT_SECRET', getLogin('CLIENT_SECRET')),
    audience,
    scope: (isSameAudience && (await readLogin('SCOPE'))) || undefined,
  };
  return { url, auth };
}

/** The validator is given only its provider's OpenID configuration. */
async function fetchTokenUrl({ signal }: DiscoveryContext, configurationUrl: string): Promise<string> {
  try {
    const response = await createHttpCalls(signal).http([configurationUrl])(configurationUrl, { signal });
    return z.object({ token_endpoint: ServiceUrl }).parse(tryParseJson(response.body)).token_endpoint;
  } catch (cause) {
    signal.throwIfAborted();
    const why = cause instanceof z.ZodError ? 'its answer has none' : getErrorMessage(cause);
    throw new UsageError(
      `the validator’s login provider did not name its token endpoint: ${why}`,
      'Give it with --token-url URL.',
      { cause },
    );
  }
}
