# Short names for what takes more than one command.

# What the records builder writes, to a real broker; then real clients through the proxy
# to a real cluster of three nodes, also with TLS. Needs a JDK 25, Maven 3.10, HAProxy, kcat, Linux, and Python 3.14
# for the last two clients. CLIENTS chooses: make interop CLIENTS=tools,java,franz,sarama
# SKIP leaves out parts: make interop SKIP=volume
CLIENTS ?= tools,java,franz,sarama,python,librdkafka

# A folder with a page for each API, for any web server. The pages draw pasted bytes by codec.js,
# which has the codec as WebAssembly, and what Go needs to run it.
ATLAS ?= atlas

# Reference data, written by Kafka's own classes below OUT. Needs a JDK 25 and Maven 3.10.
SEED ?= 20261129
OUT ?= .

.PHONY: ci interop atlas testdata
ci:
	.ci/run

interop:
	cd interop && go run . -clients $(CLIENTS) -skip "$(SKIP)"

atlas:
	mkdir -p $(ATLAS)
	GOOS=js GOARCH=wasm go build -trimpath -ldflags='-s -w' -o $(ATLAS)/codec.wasm ./internal/inspect/page/codec
	cat "$$(go env GOROOT)/lib/wasm/wasm_exec.js" > $(ATLAS)/codec.js
	echo "const zippedCodec = '$$(gzip -9 < $(ATLAS)/codec.wasm | base64 | tr -d '\n')';" >> $(ATLAS)/codec.js
	rm $(ATLAS)/codec.wasm
	go run ./cmd/kafkawire page -all $(ATLAS)

testdata:
	interop/reference/make.sh $(OUT) $(SEED)
