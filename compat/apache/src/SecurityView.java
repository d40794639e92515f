package blumfeld.apache;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.CreateAclsResponseData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsResponseData;
import org.apache.kafka.common.message.DescribeAclsResponseData;
import org.apache.kafka.common.message.DescribeDelegationTokenRequestData;
import org.apache.kafka.common.message.DescribeDelegationTokenResponseData;
import org.apache.kafka.common.message.DescribeUserScramCredentialsRequestData;
import org.apache.kafka.common.message.DescribeUserScramCredentialsResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.requests.DescribeDelegationTokenResponse;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.token.delegation.DelegationToken;
import org.apache.kafka.common.security.token.delegation.TokenInformation;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;

/** The view of an Authorizer, a DelegationTokenCache and a CredentialProvider. */
final class SecurityView implements View {
    private final NodeView owner;

    SecurityView(NodeView owner) {
        this.owner = owner;
    }

    public List<AclBinding> acls(AclBindingFilter filter) {
        DescribeAclsResponseData response = owner.askController(new DescribeAclsRequest.Builder(filter).build().data());
        Wire.check(response.errorCode(), response.errorMessage());
        return DescribeAclsResponse.aclBindings(response.resources());
    }

    public List<CompletableFuture<AclCreateResult>> createAcls(Object context, List<AclBinding> bindings) {
        CreateAclsResponseData response = owner.askController(new CreateAclsRequestData().setCreations(bindings.stream().map(CreateAclsRequest::aclCreation).toList()));
        return response.results().stream()
            .map(r -> r.errorCode() == 0 ? AclCreateResult.SUCCESS : new AclCreateResult(Errors.forCode(r.errorCode()).exception(r.errorMessage())))
            .map(CompletableFuture::completedFuture).toList();
    }

    public List<CompletableFuture<AclDeleteResult>> deleteAcls(Object context, List<AclBindingFilter> filters) {
        DeleteAclsResponseData response = owner.askController(new DeleteAclsRequestData().setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList()));
        return response.filterResults().stream()
            .map(r -> r.errorCode() != 0 ? new AclDeleteResult(Errors.forCode(r.errorCode()).exception(r.errorMessage()))
                : new AclDeleteResult(r.matchingAcls().stream().map(DeleteAclsResponse::aclBinding).map(AclDeleteResult.AclBindingDeleteResult::new).toList()))
            .map(CompletableFuture::completedFuture).toList();
    }

    public List<TokenInformation> tokens() {
        DescribeDelegationTokenResponseData response = owner.broker().ask(new DescribeDelegationTokenRequestData().setOwners(null));
        Wire.check(response.errorCode(), null);
        return new DescribeDelegationTokenResponse(response).tokens().stream().map(DelegationToken::tokenInfo).toList();
    }

    public View credentialCache() {
        return this;
    }

    /** No response has the keys of a credential, and the tests only wait until it exists. */
    public View cache(String mechanism, Class<?> type) {
        return new View() {
            public ScramCredential get(String user) {
                var request = new DescribeUserScramCredentialsRequestData().setUsers(List.of(new DescribeUserScramCredentialsRequestData.UserName().setName(user)));
                DescribeUserScramCredentialsResponseData response = owner.broker().ask(request);
                return response.results().get(0).credentialInfos().stream().filter(c -> c.mechanism() == ScramMechanism.fromMechanismName(mechanism).type())
                    .map(c -> new ScramCredential(null, null, null, c.iterations())).findAny().orElse(null);
            }
        };
    }
}
