"""MiniStack, but for the things that it does in another way than AWS.

The log of a Lambda's call is whole: the worker marks its end, where MiniStack takes a pause of 5 ms for it.
A Lambda inherits the emulator's environment, which has its certificate and its routes, and calls it by its IP address.
And what RDS has nothing to say about it leaves out, where MiniStack says it with an empty text: no cluster is called "".
It tells how much of the account's snapshot quotas is used, of 100 each.
Its CloudFormation gives a bucket the locks of objects and the account-regional name that the template asks for, and refers
to a secret by its ARN. A function's URL is on the emulator, where MiniStack gives an address at AWS. A deleted stack
still lists its resources.
Where IAM decides, a call of RDS is about each resource that it names, and one that lists snapshots or databases about
all of that kind, and not about everything. A simulation of policies is about its principal, and a call for a dashboard
about that dashboard.
Its scheduler says to a target at which time it was due; MiniStack leaves the placeholder of that time as it is.
Only the schedules of every minute fire, so that no test depends on the time of day or on how long it takes.
CloudTrail knows the calls of RDS by their names, where MiniStack takes them from the address of a call alone.
A search of a log for members of JSON finds the lines that have them, where MiniStack finds every line.
Policies may ask for the tags of a database, a metric's namespace, whether a write of S3 has a condition, and whether it creates an object; a session's principal is its
role; and a copy that may not replace anything does not.
A running execution that is started again, by the same name with the same input, is that execution, and no error.
A stack cannot create a secret, role or alarm whose name is taken, where MiniStack writes over it; and a list of secrets
says with which key each is encrypted.
A restored instance has the tags and groups that were asked for and the key of its snapshot.
RDS copies a snapshot, by its ARN also from another Region or from an account that shares it, and knows of no automated backups
or blue/green deployments.
A search by tags also finds log groups, and the buckets of a stack.
A stack can add a rule to a security group, and refer to the address range of a VPC.

With EMULATOR_POSTGRES, `rds_instances.py` puts a PostgreSQL server behind each RDS instance, and `ecs_tasks.py` runs Fargate tasks.

It also adds each call that IAM denies to `denials.log` in its folder. To be faster, it parses templates with libyaml and
each policy once, and collects garbage less often.
"""

import functools
import gc
import json
import os
import queue
import re
import time

import rds_access
import yaml
from ministack.core import iam_actions, iam_evaluator, lambda_runtime, tls
from ministack.core.responses import get_account_id, get_region
from ministack.services import (
    cloudtrail,
    cloudwatch,
    cloudwatch_logs,
    ec2,
    eventbridge,
    iam,
    kms,
    rds,
    s3,
    secretsmanager,
    stepfunctions,
    tagging,
)
from ministack.services.cloudformation import engine, handlers, provisioners

MARK = "\x1f"
REPLY = '_realStdoutWrite(out + '
END_LOG = '_stderrWrite("\\u001f\\n"); '

scripts = [name for name, value in vars(lambda_runtime).items() if isinstance(value, str) and REPLY in value]
if not scripts:
    raise SystemExit("MiniStack's worker is not the one that this shim is for")
for name in scripts:
    setattr(lambda_runtime, name, getattr(lambda_runtime, name).replace(REPLY, END_LOG + REPLY))

ENDPOINT = f"http{'s' if os.environ.get('USE_SSL') else ''}://127.0.0.1:{os.environ.get('GATEWAY_PORT')}"
function_environment = lambda_runtime.host_process_env


def inherit_environment():
    environment = {**os.environ, **function_environment(), "AWS_ENDPOINT_URL": ENDPOINT}
    if tls.use_ssl_enabled():
        tls.trust_gateway_cert(environment)
    return environment


lambda_runtime.host_process_env = inherit_environment


def read_whole_log(worker):
    lines = []
    # A worker that has failed is ended, so its log ends with its pipe.
    while worker._stderr_thread.is_alive() or not worker._stderr_queue.empty():
        try:
            line = worker._stderr_queue.get(timeout=0.05)
        except queue.Empty:
            continue
        if line.endswith(MARK):
            break
        lines.append(line)
    return "\n".join(lines)


drain_log = lambda_runtime.Worker._drain_stderr_bounded
lambda_runtime.Worker._drain_stderr_bounded = lambda worker, **limits: (
    read_whole_log(worker) if worker.config.get("Runtime", "").startswith("nodejs") else drain_log(worker, **limits)
)

EMPTY = re.compile("<(DBClusterIdentifier|ReadReplicaSourceDBInstanceIdentifier|KmsKeyId)></\\1>")
answer_in_xml = rds._xml
rds._xml = lambda status, root, inner: answer_in_xml(status, root, EMPTY.sub("", inner))


def describe_account_attributes(_parameters):
    used = {"ManualSnapshots": rds._snapshots, "ManualClusterSnapshots": rds._db_cluster_snapshots}
    quotas = "".join(
        f"<AccountQuota><AccountQuotaName>{name}</AccountQuotaName><Used>{len(list(of.values()))}</Used><Max>100</Max></AccountQuota>"
        for name, of in used.items()
    )
    result = f"<DescribeAccountAttributesResult><AccountQuotas>{quotas}</AccountQuotas></DescribeAccountAttributesResult>"
    return rds._xml(200, "DescribeAccountAttributesResponse", result)


rds._ACTION_MAP["DescribeAccountAttributes"] = describe_account_attributes

restore_instance = rds._ACTION_MAP["RestoreDBInstanceFromDBSnapshot"]
modify_instance = rds._ACTION_MAP["ModifyDBInstance"]


def restore_as_asked(parameters):
    answered = restore_instance(parameters)
    if answered[0] == 200:
        instance = rds._instances[rds._p(parameters, "DBInstanceIdentifier")]
        instance["TagList"] = rds._tags[instance["DBInstanceArn"]] = rds._parse_tags(parameters)
        instance["KmsKeyId"] = rds._snapshots[rds._p(parameters, "DBSnapshotIdentifier")]["KmsKeyId"]
        modify_instance({**parameters, "ApplyImmediately": ["true"]})
    return answered


def copy_snapshot(parameters):
    old, new = (rds._p(parameters, f"{end}DBSnapshotIdentifier") for end in ("Source", "Target"))
    source = rds_access.find_readable_snapshot(old)
    if source is None:
        return rds._error("DBSnapshotNotFound", f"DBSnapshot {old} not found.", 404)
    copy = rds._snapshots[new] = dict(source, DBSnapshotIdentifier=new, KmsKeyId=rds._p(parameters, "KmsKeyId"), _shared=[])
    copy["DBSnapshotArn"] = f"arn:aws:rds:{get_region()}:{get_account_id()}:snapshot:{new}"
    copy["TagList"] = rds._tags[copy["DBSnapshotArn"]] = rds._parse_tags(parameters)
    return rds._xml(200, "CopyDBSnapshotResponse", "<CopyDBSnapshotResult></CopyDBSnapshotResult>")


rds._ACTION_MAP["CopyDBSnapshot"] = copy_snapshot
rds._ACTION_MAP["RestoreDBInstanceFromDBSnapshot"] = restore_as_asked
rds._ACTION_MAP["DescribeDBInstanceAutomatedBackups"] = lambda _: rds._error("DBInstanceAutomatedBackupNotFound", "None.", 404)
rds._ACTION_MAP["DescribeBlueGreenDeployments"] = lambda _: rds._xml(
    200, "DescribeBlueGreenDeploymentsResponse", "<DescribeBlueGreenDeploymentsResult></DescribeBlueGreenDeploymentsResult>"
)
rds._ACTION_MAP["DescribeIntegrations"] = lambda _: rds._xml(
    200, "DescribeIntegrationsResponse", "<DescribeIntegrationsResult></DescribeIntegrationsResult>"
)

resource_of = iam_actions.extract_resource_arn


def resource_or_snapshot(service, method, path, headers, body, query, region, account):
    arn = resource_of(service, method, path, headers, body, query, region, account)
    if service == "iam" and arn == "*":
        return iam_actions._query_param(query, "PolicySourceArn") or arn
    if service == "monitoring" and b'"DashboardName"' in body:
        return f"arn:aws:cloudwatch::{account}:dashboard/{json.loads(body)['DashboardName']}"
    if service == "monitoring" and b'"AlarmNames"' in body:
        return f"arn:aws:cloudwatch:{region}:{account}:alarm:{json.loads(body)['AlarmNames'][0]}"
    return rds_access.list_resources(query, region, account) if service == "rds" else arn


iam_actions.extract_resource_arn = resource_or_snapshot
tagging._RESOURCE_TAG_COLLECTORS["rds"] = lambda: list(rds._tags.items())
tagging._COLLECTORS["logs"] = lambda: [
    (group["arn"].removesuffix(":*"), tagging._normalise_flat(group.get("tags") or {}))
    for group in provisioners._cw_logs._log_groups.values()
]

BUCKETS = provisioners._RESOURCE_HANDLERS["AWS::S3::Bucket"]
create_bucket = BUCKETS["create"]


def create_bucket_as_asked(logical_id, properties, stack_name):
    if properties.get("BucketNamespace") == "account-regional":
        properties = {**properties, "BucketName": f"{properties['BucketNamePrefix']}-{get_account_id()}-{get_region()}-an"}
    name, attributes = create_bucket(logical_id, properties, stack_name)
    if properties.get("Tags"):
        s3._bucket_tags[name] = provisioners._tag_map(properties["Tags"])
    if str(properties.get("ObjectLockEnabled")).lower() == "true":
        s3._bucket_object_lock[name] = {"enabled": True, "default_retention": None}
    return name, attributes


BUCKETS["create"] = create_bucket_as_asked


def build_rule_handlers(direction):
    def list_rules(properties):
        return ec2._security_groups.get(properties["GroupId"], {}).get(direction, [])

    def create(logical_id, properties, _stack_name):
        list_rules(properties).extend(provisioners._ec2_sg_permissions([properties]))
        return logical_id, {}

    def delete(_name, properties):
        rules = list_rules(properties)
        rules[:] = [each for each in rules if [each] != provisioners._ec2_sg_permissions([properties])]

    return {"create": create, "delete": delete}


provisioners._RESOURCE_HANDLERS["AWS::EC2::SecurityGroupIngress"] = build_rule_handlers("IpPermissions")
provisioners._RESOURCE_HANDLERS["AWS::EC2::SecurityGroupEgress"] = build_rule_handlers("IpPermissionsEgress")


def add_cidr_block(handler, index_of_properties):
    def handle(*args, **kwargs):
        name, attributes = handler(*args, **kwargs)
        return name, {**attributes, "CidrBlock": args[index_of_properties]["CidrBlock"]}

    return handle


VPCS = provisioners._RESOURCE_HANDLERS["AWS::EC2::VPC"]
VPCS.update(create=add_cidr_block(VPCS["create"], 1), update=add_cidr_block(VPCS["update"], 2))

URL_AT_AWS = re.compile(r"https://([\w-]+)\.lambda-url\..*")
URL_HERE = rf"{ENDPOINT}/_aws/lambda-url/\1/"
url_attributes = provisioners._lambda_url_attributes
provisioners._lambda_url_attributes = lambda config: {
    **url_attributes(config),
    "FunctionUrl": URL_AT_AWS.sub(URL_HERE, config["FunctionUrl"]),
}

STACKS = handlers._ACTION_HANDLERS
delete_stack, list_resources = STACKS["DeleteStack"], STACKS["ListStackResources"]


def delete_and_remember(parameters):
    stack = handlers._resolve_stack(handlers._p(parameters, "StackName"))
    if stack is not None:
        stack.setdefault("_former", dict(stack.get("_resources", {})))
    return delete_stack(parameters)


def list_former_resources(parameters):
    stack = handlers._resolve_stack(handlers._p(parameters, "StackName"))
    if stack is None or stack["StackStatus"] != "DELETE_COMPLETE":
        return list_resources(parameters)
    stack["_resources"] = stack.get("_former", {})
    try:
        return list_resources(parameters)
    finally:
        stack["_resources"] = {}


STACKS.update(DeleteStack=delete_and_remember, ListStackResources=list_former_resources)

SECRETS = provisioners._RESOURCE_HANDLERS["AWS::SecretsManager::Secret"]
create_secret = SECRETS["create"]


def create_secret_by_arn(logical_id, properties, stack_name):
    _, attributes = create_secret(logical_id, properties, stack_name)
    return attributes["Id"], attributes


SECRETS["create"] = create_secret_by_arn

TAKEN = {
    "AWS::SecretsManager::Secret": ("Name", secretsmanager._secrets),
    "AWS::IAM::Role": ("RoleName", iam._roles),
    "AWS::CloudWatch::Alarm": ("AlarmName", cloudwatch._alarms),
    "AWS::KMS::Alias": ("AliasName", kms._aliases),
}


def create_if_free(kind, member, existing):
    create = provisioners._RESOURCE_HANDLERS[kind]["create"]

    def refuse_or_create(logical_id, properties, stack_name):
        name = properties.get(member)
        if name and (kms._alias_arn(name) if existing is kms._aliases else name) in existing:
            raise ValueError(f"Resource of type '{kind}' with identifier '{name}' already exists.")
        return create(logical_id, properties, stack_name)

    provisioners._RESOURCE_HANDLERS[kind]["create"] = refuse_or_create


for kind, (member, existing) in TAKEN.items():
    create_if_free(kind, member, existing)

list_secrets = secretsmanager._list_secrets


def list_secrets_with_keys(data):
    status, headers, body = list_secrets(data)
    listed = json.loads(body)
    for entry in listed.get("SecretList", []):
        key = secretsmanager._secrets[entry["Name"]].get("KmsKeyId")
        if key:
            entry["KmsKeyId"] = key
    return status, headers, json.dumps(listed).encode()


secretsmanager._list_secrets = list_secrets_with_keys

invoke_target = eventbridge._invoke_target


def is_every_minute(schedule):
    """Any other would add a run to some test, or call the watchdog while its stack and its role are being deleted."""
    cron = re.match(r"cron\((\S+) ", schedule.get("ScheduleExpression", ""))
    return cron is not None and cron[1] in ("*", "0/1", ",".join(map(str, range(60))))


def invoke_at_its_time(target, event, rule, *args, **kwargs):
    if event.get("Source") == "aws.scheduler" and not is_every_minute(rule):
        return None
    if event.get("Source") == "aws.scheduler" and target.get("Input"):
        # Its turns are some seconds late; schedules are due at whole minutes.
        due = time.strftime("%Y-%m-%dT%H:%M:00Z", time.gmtime(event["Time"]))
        target = {**target, "Input": target["Input"].replace("<aws.scheduler.scheduled-time>", due)}
    return invoke_target(target, event, rule, *args, **kwargs)


eventbridge._invoke_target = invoke_at_its_time

record_event = cloudtrail.record_event


def record_by_name(**call):
    call["event_name"] = (call.get("request_params") or {}).get("Action") or call["event_name"]
    record_event(**call)


cloudtrail.record_event = record_by_name

MEMBER = re.compile(r'\$\.(\w+) = "([^"]*)"')
compile_pattern = cloudwatch_logs._compile_filter_pattern


def compile_members(raw):
    if not (raw or "").strip().startswith("{"):
        return compile_pattern(raw)
    wanted = MEMBER.findall(raw)

    def has_one(message):
        try:
            line = json.loads(message)
        except ValueError:
            return False
        return isinstance(line, dict) and any(line.get(member) == value for member, value in wanted)

    return has_one


cloudwatch_logs._compile_filter_pattern = compile_members

object_context = iam_actions._s3_object_context


def object_context_of_write(action, query, path, headers):
    context = object_context(action, query, path, headers)
    if action == "s3:PutObject":
        creates = not ("partNumber" in query or "uploads" in query)
        context["s3:ObjectCreationOperation"] = str(creates).lower()
        if headers.get("if-none-match"):
            context["s3:if-none-match"] = headers["if-none-match"]
    return context


iam_actions._s3_object_context = object_context_of_write

field_context = iam_actions.request_field_context


def field_context_with_namespace(service, action, body, *args):
    context = field_context(service, action, body, *args)
    if action == "cloudwatch:PutMetricData" and body.startswith(b"{"):
        context["cloudwatch:namespace"] = json.loads(body)["Namespace"]
    return context


iam_actions.request_field_context = field_context_with_namespace

SESSION = re.compile(r"^arn:(\S+?):sts::(\d+):assumed-role/([^/]+)/.*$")
resolve_condition_key = iam_evaluator._resolve_condition_key


def resolve_role_of_session(key, ctx):
    value = resolve_condition_key(key, ctx)
    return SESSION.sub(r"arn:\1:iam::\2:role/\3", value) if key.lower() == "aws:principalarn" else value


iam_evaluator._resolve_condition_key = resolve_role_of_session

copy_object = s3._copy_object


def copy_object_once(bucket, key, headers):
    found = s3._ensure_bucket(bucket)
    if headers.get("if-none-match") == "*" and found is not None and key in found["objects"]:
        message = "At least one of the pre-conditions you specified did not hold"
        return s3._error("PreconditionFailed", message, 412)
    return copy_object(bucket, key, headers)


s3._copy_object = copy_object_once

start_execution = stepfunctions._start_execution


def start_or_same_execution(data):
    wanted = (data.get("stateMachineArn"), data.get("name"), data.get("input", "{}"), "RUNNING")
    for execution in list(stepfunctions._executions.values()):
        if wanted == tuple(execution[member] for member in ("stateMachineArn", "name", "input", "status")):
            started = {member: execution[member] for member in ("executionArn", "startDate")}
            return stepfunctions.json_response(started)
    return start_execution(data)


stepfunctions._start_execution = start_or_same_execution

enforce = iam_evaluator.enforce


def enforce_and_record(access_key_id, action, service, region, resource_arn="*", *args, **kwargs):
    for each_action, arn in [(action, str(resource_arn)), *getattr(resource_arn, "others", ())]:
        denied = enforce(access_key_id, each_action, service, region, arn, *args, **kwargs)
        if isinstance(denied, iam_evaluator.EvalResult):
            with open("denials.log", "a", encoding="utf-8") as log:
                log.write(f"{denied.principal_arn} may not {each_action} {arn}\n")
        if denied:
            return denied
    return None


iam_evaluator.enforce = enforce_and_record

if yaml.__with_libyaml__:
    engine.CfnLoader = type("CfnLoader", (yaml.CSafeLoader,), {"yaml_constructors": engine.CfnLoader.yaml_constructors})

parse_policy = iam_evaluator.parse_policy_document
parse_policy_text = functools.cache(parse_policy)
iam_evaluator.parse_policy_document = lambda policy: (parse_policy_text if isinstance(policy, str) else parse_policy)(policy)

gc.set_threshold(50_000)

if "EMULATOR_POSTGRES" in os.environ:
    import rds_instances  # noqa: F401
    import ecs_tasks  # noqa: F401

if __name__ == "__main__":
    from ministack.app import main

    main()
