package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/client/scram"
)

const mechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"

var byPassword = map[string]func(user, password string) *client.Mechanism{
	"PLAIN": client.Plain, "SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512,
}

func (s settings) sasl() (*client.Mechanism, error) {
	name, jaas := strings.ToUpper(s.take("sasl.mechanism")), s.take("sasl.jaas.config")
	switch {
	case name == "OAUTHBEARER":
		return s.oauth(jaas)
	case name == "GSSAPI" || name == "" && strings.Contains(jaas, "Krb5LoginModule"):
		return nil, errors.New("sasl.mechanism GSSAPI is not supported: in place of Kerberos, use a listener with " + mechanisms + ", or with client certificates")
	case name == "":
		return nil, cmp.Or(s.refuseForeign("sasl."), errors.New("sasl.mechanism isn't set, and its default GSSAPI is not supported: "+inCopy+"set it to "+mechanisms))
	case byPassword[name] == nil:
		return nil, fmt.Errorf("sasl.mechanism %s is not supported: use a listener with %s, or with client certificates", word(name), mechanisms)
	}
	if err := s.refuseRest("sasl."); err != nil {
		return nil, err
	}
	module, options, err := parseJAAS(jaas)
	switch {
	case jaas == "":
		return nil, errors.New("sasl.jaas.config isn't set, and JAAS files aren't read: want one entry there, as in the file's KafkaClient section")
	case err != nil:
		return nil, err
	case !strings.HasSuffix(module, "PlainLoginModule") && !strings.HasSuffix(module, "ScramLoginModule"):
		return nil, fmt.Errorf("sasl.jaas.config: module %s is not supported with %s: use Kafka's PlainLoginModule or ScramLoginModule", word(module), name)
	case strings.EqualFold(options["tokenauth"], "true"):
		return nil, errors.New("sasl.jaas.config: delegation tokens (tokenauth) are not supported: log in as a user")
	case options["username"] == "" || options["password"] == "":
		return nil, errors.New(`sasl.jaas.config: want username="..." and password="..."`)
	}
	return byPassword[name](options["username"], options["password"]), nil
}
