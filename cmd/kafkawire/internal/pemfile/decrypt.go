package pemfile

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/youmark/pkcs8"
)

// DecryptKey returns the first encrypted key in data, in a form that [KeyPair] reads. It must
// be PKCS#8 with PBES2, as OpenSSL writes by default.
func DecryptKey(name string, data []byte, password string) (plain []byte, err error) {
	all, err := blocks(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	i := slices.IndexFunc(all, func(b pem.Block) bool { return b.Type == encryptedKey })
	if i < 0 {
		return nil, missing(name, "encrypted key", all)
	}
	defer func() {
		if recover() != nil { // the library doesn't check the sizes that it passes to the cipher
			err = fmt.Errorf("%s: the encrypted key is damaged", name)
		}
	}()
	key, err := pkcs8.ParsePKCS8PrivateKey(all[i].Bytes, []byte(password))
	if err != nil {
		return nil, fmt.Errorf("%s: %w; check the password, or convert the key with openssl pkcs8 -topk8 -v2 aes256", name, err)
	}
	return x509.MarshalPKCS8PrivateKey(key)
}
