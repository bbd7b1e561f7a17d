"""The project's MiniStack, taught what parties in several accounts need.

Names of buckets and ids of APIs are global, and their policies decide who comes in. An API and a bucket's policy see
the caller's own role and account. A template can ask for a bucket in its account's namespace. A call that
describes a repository is about that repository.

A state machine's Fargate task runs as a process, with the environment and the role of its definition. The program is
`index.mjs` of the image's asset, and the folder `image-bin` stands for the programs of the image.
"""

import contextvars
import json
import os
import runpy
import subprocess
import sys
from pathlib import Path

from ministack.core import iam_actions, iam_evaluator, lambda_runtime
from ministack.core.responses import get_account_id, get_region
from ministack.core.router import extract_access_key_id
from ministack.services import apigateway_v1, ecs, s3, stepfunctions, sts

SHIM_FOLDER = Path(__file__).parents[3] / "scripts/emulator"

# The shim imports the modules beside it, and `run_path` does not add its folder.
sys.path.insert(0, str(SHIM_FOLDER))
shim = runpy.run_path(str(SHIM_FOLDER / "ministack-shim.py"))


def find_bucket(name):
    owner = s3._bucket_owner_account(name)
    return owner and s3._buckets.get_scoped(owner, None, name)


def find_api(wanted):
    for (account, region, api), _ in apigateway_v1._rest_apis.all_items():
        if api == wanted:
            return account, region
    return None


s3._ensure_bucket = find_bucket
apigateway_v1.find_api_scope = find_api

identify = apigateway_v1._iam_caller_identity


def identify_with_own_account(headers, query):
    identity = identify(headers, query)
    return identity and {**identity, "accountId": identity["userArn"].split(":")[4]}


apigateway_v1._iam_caller_identity = identify_with_own_account

session_arn = contextvars.ContextVar("session_arn", default=None)
judge_foreign_call = s3._foreign_bucket_allows
resolve_key = iam_evaluator._resolve_condition_key


def judge_as_session(owner, bucket, key, method, query, caller, headers=None):
    session = sts._sessions.get(extract_access_key_id(headers or {}, query)) or {}
    before = session_arn.set(session.get("Arn"))
    try:
        return judge_foreign_call(owner, bucket, key, method, query, caller, headers)
    finally:
        session_arn.reset(before)


def resolve_across_accounts(key, ctx):
    name = key.lower()
    if name == "aws:principalarn" and session_arn.get():
        return shim["SESSION"].sub(r"arn:\1:iam::\2:role/\3", session_arn.get())
    if name == "aws:securetransport":
        return "true"
    bucket = ctx.resource_arn.partition("arn:aws:s3:::")[2].partition("/")[0]
    return (name.endswith(":resourceaccount") and s3._bucket_owner_account(bucket)) or resolve_key(key, ctx)


s3._foreign_bucket_allows = judge_as_session
iam_evaluator._resolve_condition_key = resolve_across_accounts

create_bucket = shim["BUCKETS"]["create"]


def create_in_namespace(logical_id, properties, stack_name):
    if "BucketNamePrefix" in properties:
        properties["BucketName"] = f"{properties['BucketNamePrefix']}-{get_account_id()}-{get_region()}-an"
    return create_bucket(logical_id, properties, stack_name)


shim["BUCKETS"]["create"] = create_in_namespace

find_resource = iam_actions.extract_resource_arn


def find_resource_or_repository(service, method, path, headers, body, query, region, account):
    if service == "ecr" and b'"repositoryNames"' in body:
        return f"arn:aws:ecr:{region}:{account}:repository/{json.loads(body)['repositoryNames'][0]}"
    return find_resource(service, method, path, headers, body, query, region, account)


iam_actions.extract_resource_arn = find_resource_or_repository


def run_task(_resource, call):
    definition = ecs._task_defs[call["TaskDefinition"].rpartition("/")[2]]
    [container] = definition["containerDefinitions"]
    [override] = call["Overrides"]["ContainerOverrides"]
    assert override["Name"] == container["name"]
    function = f"arn:aws:lambda:{get_region()}:{get_account_id()}:function:task"
    environment = {
        "PATH": f"{Path('image-bin').resolve()}:{os.environ['PATH']}",
        "TMPDIR": os.environ["TMPDIR"],
        "AWS_REGION": get_region(),
        "AWS_ENDPOINT_URL": f"https://127.0.0.1:{os.environ['GATEWAY_PORT']}",
        "AWS_EC2_METADATA_DISABLED": "true",
        "NODE_EXTRA_CA_CERTS": os.environ["MINISTACK_SSL_CERT"],
        **lambda_runtime.execution_credentials({"Role": definition["taskRoleArn"], "FunctionArn": function}),
        **{each["name"]: each["value"] for each in container["environment"]},
        **{each["Name"]: each["Value"] for each in override["Environment"]},
    }
    program = f"cdk.out/asset.{container['image'].rpartition(':')[2]}/index.mjs"
    if subprocess.run(["node", program], env=environment, stdin=subprocess.DEVNULL, check=False).returncode != 0:
        raise stepfunctions._ExecutionError("States.TaskFailed", "Essential container in task exited")
    return {}


stepfunctions._SERVICE_DISPATCH["arn:aws:states:::ecs:runTask"] = run_task

from ministack.app import main

main()
