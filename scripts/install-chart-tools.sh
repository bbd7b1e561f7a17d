#!/bin/sh
# Installs what checks the chart, the compose file and the Dockerfile into the machine's cache, unless it is there.
# Needs Python 3, npm and Go. With micromamba, Helm is downloaded; without it, Helm is built, which takes minutes.
set -eu
home="${LEDGERHOLD_CACHE:-$HOME/.cache/ledgerhold}/chart-tools"
helm=4.2.0
operator=0.96.0
python_packages='kubernetes-validate==1.37.0 check-jsonschema==0.40.0'
linter=dockerfile-utils@0.16.3
wanted="$helm $operator $python_packages $linter"
[ "$(cat "$home/installed" 2>/dev/null)" = "$wanted" ] && exit 0
go_folder=$(sh "$(dirname "$0")/install-go.sh")
PATH="$go_folder:$PATH"

rm -rf "$home"
python3 -m venv "$home"
cd "$home"
# shellcheck disable=SC2086
bin/pip install --quiet --disable-pip-version-check --no-input $python_packages
npm install --silent --global --prefix "$home" --ignore-scripts --no-audit --no-fund "$linter"

if command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$home/conda" --channel conda-forge "kubernetes-helm=$helm"
  ln -s "$home/conda/bin/helm" bin/helm
else
  GOBIN="$home/bin" go install "helm.sh/helm/v4/cmd/helm@v$helm"
fi

# The schemas of ServiceMonitor and PrometheusRule.
module="github.com/prometheus-operator/prometheus-operator@v$operator"
go mod download "$module"
for kind in servicemonitors prometheusrules; do
  cp "$(go env GOMODCACHE)/$module/example/prometheus-operator-crd/monitoring.coreos.com_$kind.yaml" "$kind.yaml"
done

# Written last, so that an installation that was cut off is never taken for a whole one.
printf '%s' "$wanted" > installed
