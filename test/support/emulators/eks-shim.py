"""The project's MiniStack, with an EKS cluster whose API server the test runs.

`CreateCluster` starts nothing: its tags name the endpoint, the certificate authority, and the secret in the path of
MiniStack's token webhook. That webhook verifies the signature of a token, and looks up the access entry.
A stack can create such an entry.
"""

import runpy
import sys
from pathlib import Path

from ministack.services import eks
from ministack.services.cloudformation import provisioners

SHIM_FOLDER = Path(__file__).parents[3] / "scripts/emulator"

# The shim imports the modules beside it, and `run_path` does not add its folder.
sys.path.insert(0, str(SHIM_FOLDER))
runpy.run_path(str(SHIM_FOLDER / "ministack-shim.py"))


def register_cluster(body, _creator=None):
    name, tags = body["name"], body["tags"]
    eks._clusters[name] = {
        "name": name,
        "arn": eks._cluster_arn(name),
        "status": "ACTIVE",
        "endpoint": tags["endpoint"],
        "certificateAuthority": {"data": tags["authority"]},
        "_auth_token": tags["secret"],
    }
    return eks._describe_cluster(name)


def create_access_entry(_logical_id, properties, _stack_name):
    entry = {
        "principalArn": properties["PrincipalArn"],
        "kubernetesGroups": properties["KubernetesGroups"],
        "type": properties["Type"],
    }
    status, _, body = eks._create_access_entry(properties["ClusterName"], entry)
    if status != 200:
        raise ValueError(body)
    return properties["PrincipalArn"], {}


eks._create_cluster = register_cluster
eks._get_docker = lambda: None
provisioners._RESOURCE_HANDLERS["AWS::EKS::AccessEntry"] = {
    "create": create_access_entry,
    "delete": lambda principal, properties: eks._delete_access_entry(properties["ClusterName"], principal),
}

from ministack.app import main

main()
