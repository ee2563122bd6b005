# The proxy in an image without a shell or anything else. Build it in the repository's root:
#
#   docker build --platform linux/amd64 -t kafkawire -f deploy/Dockerfile .

FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags="-s -w" -o /kafkawire ./cmd/kafkawire

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /kafkawire /kafkawire
USER 65532:65532
ENTRYPOINT ["/kafkawire"]
CMD ["proxy", "-h"]
